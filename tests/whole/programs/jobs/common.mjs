// Shared by the job queues for Node.js. The variables are those of the Python programs; MODULES has the packages.

import { appendFileSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { setTimeout } from "node:timers/promises";

const INTERVAL_MS = 500;

const { REDIS_URL, SENTINELS, REDIS_USER: username, REDIS_PASSWORD: password, REDIS_CA } = process.env;
const tls = REDIS_CA && { ca: readFileSync(REDIS_CA) };

function throughSentinels() {
  const sentinels = SENTINELS.split(",").map((one) => ({ host: one.split(":")[0], port: Number(one.split(":")[1]) }));
  const connection = {
    ...{ sentinels, name: "mymaster", failoverDetector: true, sentinelCommandTimeout: 1500, connectTimeout: 1500 },
    ...{ socketTimeout: 12000, username, password, sentinelUsername: username, sentinelPassword: password },
    ...(tls && { tls, sentinelTLS: tls, enableTLSForSentinelMode: true }),
  };
  return connection;
}

export const url = REDIS_URL;
export const sentinelConnection = SENTINELS && throughSentinels();
export const secure = tls ? { tls } : {};
export const require = createRequire(`${process.env.MODULES}/`);

/** Record that a job was executed. */
export async function done(job) {
  appendFileSync(process.env.DONE, `${job.data.number}\n`);
}

export function report(error) {
  console.error(String(error));
}

/** Try to enqueue this many jobs, and print the number of each that is acknowledged. */
export async function produce(enqueue, count) {
  for (let number = 0; number < count; number += 1) {
    await enqueue({ number }).then(() => console.log(String(number)), report);
    await setTimeout(INTERVAL_MS);
  }
}
