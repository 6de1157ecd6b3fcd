/** Starts workers in a frame that has no origin, so that they have no access to the site, its storage, or the network.
 *
 * The build puts this script into `sandbox.html`, whose Content-Security-Policy also holds for the workers. The page sends
 * {files} once, and {start} with a port for each new worker. The frame first says that it listens, and then only errors.
 */

/** @type {Promise<object> | undefined} */
let prepared;
/** @type {string} */
let program;
/** @type {Worker | undefined} */
let worker;
let orders = 0;

addEventListener("message", async ({ data, source, ports }) => {
  if (source !== parent) return;
  if (data.files) prepared = prepare(data.files);
  const order = ++orders;
  worker?.terminate();
  if (!data.start) return;
  const given = await prepared;
  if (order !== orders) return;
  // Chromium does not load modules as workers in a frame without an origin.
  worker = new Worker(program);
  worker.onerror = ({ message }) => parent.postMessage(message, "*");
  worker.postMessage({ ...given, ...data.start }, [...ports]);
});
addEventListener("unhandledrejection", ({ reason }) => parent.postMessage(String(reason), "*"));
parent.postMessage("listening", "*");

/** Compile what all workers need only once. @param {Record<string, ArrayBuffer>} files */
async function prepare(files) {
  const {
    "worker.js": main,
    "pyodide.js": pyodide,
    "pyodide.asm.js": core,
    "pyodide.asm.wasm": code,
    ...others
  } = files;
  const address = (/** @type {ArrayBuffer} */ script) =>
    URL.createObjectURL(new Blob([script], { type: "text/javascript" }));
  program = address(main);
  const scripts = { "pyodide.js": address(pyodide), "pyodide.asm.js": address(core) };
  return { scripts, wasm: await WebAssembly.compile(code), files: others };
}
