// ioredis and node-redis against a running cluster: node clients.mjs LIBRARY PORT
//
// Uses what programs use, then counts up until a line comes on standard input, whatever happens to the leader meanwhile.
// Prints "counting" when it begins with that, and in the end how often it was told a new count, and each error.

import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { Redis } from "ioredis";
import { createClient } from "redis";

const [library, port] = process.argv.slice(2);

// The same steps in the words of each library: what a call gives differs in form alone.
const libraries = {
  ioredis: async () => {
    const client = new Redis({ port: Number(port) });
    return {
      send: (...words) => client.call(...words),
      hash: async (key) => client.hgetall(key),
      together: async (key) => (await client.multi().incr(key).incr(key).exec()).map(([error, reply]) => error ?? reply),
      pipeline: async (keys) => (await keys.reduce((pipe, key) => pipe.get(key), client.pipeline()).exec()).map(([, reply]) => reply),
      scan: async (match) => {
        const found = [];
        for await (const keys of client.scanStream({ match })) found.push(...keys);
        return found;
      },
      hear: async (channel, publish) => {
        const listener = client.duplicate();
        const heard = new Promise((resolve) => listener.on("message", (_, message) => resolve(message)));
        await listener.subscribe(channel);
        await publish();
        return heard.finally(() => listener.quit());
      },
      end: () => client.quit(),
    };
  },
  "node-redis": async () => {
    const client = await createClient({ url: `redis://127.0.0.1:${port}` }).connect();
    return {
      send: (...words) => client.sendCommand(words),
      hash: async (key) => ({ ...(await client.hGetAll(key)) }),
      together: (key) => client.multi().incr(key).incr(key).exec(),
      pipeline: (keys) => Promise.all(keys.map((key) => client.get(key))),
      scan: async (match) => {
        const found = [];
        for await (const keys of client.scanIterator({ MATCH: match })) found.push(...keys);
        return found;
      },
      hear: async (channel, publish) => {
        const listener = await client.duplicate().connect();
        const heard = new Promise((resolve, reject) => listener.subscribe(channel, resolve).then(publish, reject));
        return heard.finally(() => listener.close());
      },
      end: () => client.close(),
    };
  },
};

const client = await libraries[library]();
const key = (name) => `${library}:${name}`;

assert.equal(await client.send("SET", key("greeting"), "hello ✓"), "OK");
assert.equal(await client.send("HSET", key("user"), "name", "Ada", "born", "1815"), 2);
assert.deepEqual(await client.hash(key("user")), { name: "Ada", born: "1815" });
assert.deepEqual(await client.together(key("visits")), [1, 2]);
assert.deepEqual(await client.pipeline([key("greeting"), key("none")]), ["hello ✓", null]);
assert.deepEqual((await client.scan(key("*"))).sort(), [key("greeting"), key("user"), key("visits")]);
assert.equal(await client.hear(key("news"), () => client.send("PUBLISH", key("news"), "hello ✓")), "hello ✓");
await assert.rejects(client.send("INCR", key("greeting")), /not an integer/);

let goesOn = true;
createInterface({ input: process.stdin }).once("line", () => (goesOn = false));
const errors = [];
let told = 0;
console.log("counting");
while (goesOn) {
  try {
    await client.send("INCR", key("count"));
    told += 1;
  } catch (error) {
    errors.push(error.message);
  }
}
console.log(JSON.stringify({ told, errors, count: Number(await client.send("GET", key("count"))) }));
await client.end();
