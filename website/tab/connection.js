/** Replaces the file of this name in src/tfraft/learn/lessons/tab: on the site, workers run in the browser. */

/** The build of the site writes the stories of bugs as files, because Python is slow in a browser. */
export const COMPUTES_STORIES = false;

export const newWorker = () => new Worker(new URL("worker.js", import.meta.url), { type: "module" });
