/** Runs Python in a worker that can reach neither the page nor the network.
 *
 * The first message has the files that Python needs, the module name for its `main.py`, and a port. The port then
 * gets {ready: true}, takes {call, args}, and gets [kind, ...values] for each call of `send` in Python.
 */

/** A student's code that fills the memory gets a MemoryError at this size, instead of the whole browser being slowed. */
const MOST_BYTES = 512 * 1024 * 1024;
const PAGE_BYTES = 65_536;

self.addEventListener("message", ({ data, ports: [port] }) => {
  start(data, port).catch((error) => port.postMessage(["failed", String(error)]));
});

/**
 * @param {{files: Record<string, ArrayBuffer>, scripts: Record<string, string>, wasm: WebAssembly.Module,
 *   main: string}} data
 * @param {MessagePort} port
 */
async function start({ files, scripts, wasm, main }, port) {
  // Pyodide takes a worker with this function for one that cannot import modules.
  Object.assign(self, { importScripts: undefined });
  // Pyodide loads its files with `fetch`, which has no network here.
  self.fetch = async (address) => new Response(files[String(address).split("/").at(-1) ?? ""]);
  WebAssembly.instantiateStreaming = async (_, imports) => {
    return { module: wasm, instance: await WebAssembly.instantiate(wasm, imports) };
  };
  const grow = WebAssembly.Memory.prototype.grow;
  WebAssembly.Memory.prototype.grow = function (pages) {
    if (this.buffer.byteLength + pages * PAGE_BYTES > MOST_BYTES)
      throw new RangeError("The code needs too much memory.");
    return grow.call(this, pages);
  };
  const { loadPyodide } = await import(scripts["pyodide.js"]);
  const { default: createPyodideModule } = await import(scripts["pyodide.asm.js"]);
  const python = await loadPyodide({
    createPyodideModule,
    indexURL: "https://files.invalid/",
    lockFileContents: new TextDecoder().decode(files["pyodide-lock.json"]),
    // With a fixed seed, sets of names have the same order in each check.
    env: { PYTHONHASHSEED: "0" },
  });
  python.unpackArchive(files["packages.zip"], "zip");
  python.FS.writeFile(`${main}.py`, new Uint8Array(files["main.py"]));
  const module = python.pyimport(main);
  const send = (/** @type {any[]} */ ...message) => port.postMessage(message);
  port.onmessage = ({ data: { call, args } }) => {
    try {
      module[call](...args, send);
    } catch (error) {
      send("failed", String(error));
    }
  };
  send("ready");
}
