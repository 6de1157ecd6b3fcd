/** The operations that the user may perform on this server.
 *
 * @import {FaultButton} from "./actions.js"
 */

import { addressOf } from "./api.js";

const ROLE = "X-Tfraft-Role";
const RETRY_MS = 1000;

/**
 * The user's role, null if there is no access control; and the permitted operations, from the server's own description:
 * "POST /v1/nodes/{id}:kill", and so on, with the buttons of those that are faults.
 *
 * @param {() => void} onFailure  Called after each failed request, which is then repeated.
 * @returns {Promise<{role: string | null, offered: Set<string>, faultButtons: FaultButton[]}>}
 */
export async function permissions(onFailure) {
  const response = await fetch(addressOf("openapi.json")).catch(() => Response.error());
  /** @type {{paths?: Record<string, Record<string, {"x-button"?: FaultButton}>>}} */
  const { paths } = await response.json().catch(() => ({}));
  if (!paths) {
    onFailure();
    await new Promise((done) => setTimeout(done, RETRY_MS));
    return permissions(onFailure);
  }
  const role = response.headers.get(ROLE);
  const operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
  );
  const offered = new Set(operations.filter((operation) => mayDo(role, operation)));
  const faultButtons = Object.entries(paths).flatMap(([path, { post }]) =>
    post?.["x-button"] && offered.has(`POST ${path}`) ? [{ ...post["x-button"], path }] : [],
  );
  return { role, offered, faultButtons };
}

/** Whether this role may read the event stream, which contains data written by clients. @param {string | null} role */
export function mayFollow(role) {
  return role !== "read" && role !== "write";
}

/**
 * Whether this role may perform the operation. The server checks that itself, too.
 *
 * @param {string | null} role
 * @param {string} operation
 */
export function mayDo(role, operation) {
  if (mayFollow(role) || operation.startsWith("GET ")) return true;
  return role === "write" && operation === "POST /v1/commands";
}
