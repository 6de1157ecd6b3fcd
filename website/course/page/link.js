/** Links that contain code: `#step=election&code=…`, compressed. */

/** A link can be made by anyone, and a short one could be expanded to gigabytes. */
const MOST_BYTES = 200_000;

/** The link to this page with some code. @param {string} step @param {string} code */
export async function linkTo(step, code) {
  const packed = new Blob([code]).stream().pipeThrough(new CompressionStream("deflate-raw"));
  const bytes = new Uint8Array(await new Response(packed).arrayBuffer());
  const text = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  const address = new URL(location.href);
  address.hash = `step=${step}&code=${text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}`;
  return address.href;
}

/**
 * The step and the code in the fragment of an address; null for what it does not have. It `isDamaged` if anything
 * follows the step that is not complete code.
 *
 * @param {string} hash
 */
export async function readLink(hash) {
  const fields = new URLSearchParams(hash.slice(1));
  const packed = fields.get("code");
  const code = packed ? await unpacked(packed).catch(() => null) : null;
  return { step: fields.get("step"), code, isDamaged: code === null && hash.includes("&") };
}

/** @param {string} text */
async function unpacked(text) {
  const bytes = Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (letter) => letter.charCodeAt(0));
  const reader = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate-raw")).getReader();
  const decoder = new TextDecoder();
  let code = "";
  for (let size = 0; ;) {
    const { done, value } = await reader.read();
    if (done) return code + decoder.decode();
    size += value.length;
    if (size > MOST_BYTES) throw new Error("The code in this link is too long.");
    code += decoder.decode(value, { stream: true });
  }
}
