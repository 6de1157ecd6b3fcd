/** Client of the admin API of the server that serves this page, at any path. */

const TOKEN = "X-Tfraft-Token";

const ABANDONED = "The server does not answer. The page has withdrawn the request, but it may have arrived before.";

/** The server's hint for this problem tells programs to send the token. A page always sends one, so its own is old. */
const WRONG_TOKEN = "urn:tf-raft:the-token-is-missing";
const OUTDATED = "This page is from another run of tf-raft: reload this page.";

/** Aborts the requests that are under way. */
let underWay = new AbortController();

/** An error response of the server (RFC 9457). */
export class Refused extends Error {
  /** @param {{type?: string, title?: string, detail?: string, hint?: string, status?: number}} problem */
  constructor({ type, title, detail, hint, status }) {
    const what = detail ?? title ?? "The server refuses the request without a reason.";
    // The page shows the status, so it omits the advice on how a program gets it.
    const advice = hint?.startsWith("GET /v1/status") ? "" : hint;
    // Neither is always a complete sentence: they start in lower case, and most have no full stop.
    const message = advice ? `${what.replace(/\.$/, "")}; ${advice}` : what;
    super(type === WRONG_TOKEN ? OUTDATED : message);
    this.status = status;
    this.type = type;
  }
}

/** The URL of a path relative to the page. @param {string} path */
export function addressOf(path) {
  return new URL(path, document.baseURI).href;
}

/**
 * Send a request and return the answer. Throws `Refused` for an error response, or if there is no answer.
 *
 * @param {string} method
 * @param {string} path  Such as `v1/status`.
 * @param {unknown} [body]
 * @returns {Promise<any>}
 */
export async function ask(method, path, body) {
  /** @type {Record<string, string>} */
  const headers = method === "GET" ? {} : { [TOKEN]: contentOf("tfraft-token"), "Content-Type": "application/json" };
  const { signal } = underWay;
  const asked = { method, headers, signal, body: body === undefined ? undefined : JSON.stringify(body) };
  const response = await fetch(addressOf(path), asked).catch(() => {
    throw new Refused({ detail: signal.aborted ? ABANDONED : "The server does not answer." });
  });
  const answer = await response.json().catch(() => {
    if (signal.aborted) throw new Refused({ detail: ABANDONED });
    // Even with status 200, this is no success: a proxy may have sent its own page.
    throw new Refused({ detail: `The server answers ${response.status}, without an explanation.` });
  });
  if (!response.ok) throw new Refused(answer);
  return answer;
}

/** Let all unanswered requests fail. Otherwise, one that waits for a free connection would be sent at any later time. */
export function abandonRequests() {
  underWay.abort();
  underWay = new AbortController();
}

/** The same request as a curl command. It has a placeholder for the token, because copied commands are often shared. */
export function asCurl(/** @type {string} */ method, /** @type {string} */ path, /** @type {unknown} */ body) {
  const data = body === undefined ? "" : ` -H 'Content-Type: application/json' -d '${JSON.stringify(body)}'`;
  return `curl -X ${method} -H "${TOKEN}: $TOKEN"${data} '${addressOf(path)}'`;
}

/** The content of a <meta> element, which the server has filled in. @param {string} name */
export function contentOf(name) {
  return document.querySelector(`meta[name="${name}"]`)?.getAttribute("content") ?? "";
}
