/** Replaces a page that was opened as a file by a notice: its modules and workers cannot load. */

if (location.protocol === "file:") document.getElementById("from-disk")?.removeAttribute("hidden");
