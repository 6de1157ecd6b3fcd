/** Says why the page stays empty if one of its scripts does not load, or fails at once.
 *
 * This is a classic script in old syntax, so that it also runs in a browser that is too old for the modules.
 */

(function () {
  /** @param {Event} event */
  function reasonOf(event) {
    if (event.target instanceof HTMLScriptElement)
      return event.target.src + ", or a file that it needs, did not load. Load the page again.";
    if (event instanceof ErrorEvent && event.error) return event.message + ". The browser may be too old.";
    return "";
  }

  /** @param {Event} event */
  function report(event) {
    const reason = reasonOf(event);
    const banners = document.querySelector(".banners");
    if (!reason || !banners) return;
    const notice = document.createElement("p");
    notice.setAttribute("role", "alert");
    notice.textContent = "This page could not start: " + reason;
    banners.prepend(notice);
    stop();
  }

  function stop() {
    removeEventListener("error", report, true);
  }

  addEventListener("error", report, true); // The error of an element does not bubble.
  addEventListener("load", stop);
})();
