/** Reads a command line as the prompt does. `cli/prompt/tokens.py` explains the rules; one table of cases tests both. */

/** @typedef {{kind: string, text: string, start: number}} Piece  A quoted or plain part of a word, as typed. */

const PIECE =
  /[ \t\r\n\v\f]+|(?<=[\p{L}\p{M}\p{Nl}\p{No}])'(?=[\p{L}\p{M}\p{Nl}\p{No}])|"(?:\\.|[^"\\])*"|'[^']*'|[^ \t\r\n\v\f"']+/gsuy;
const LINE_BREAK = /[\n\v\f\r\x85\u2028\u2029]/;
const LIKE_A_COMMENT = /^#(?![0-9A-Fa-f]{3,8}$)/;
const PLAIN = "plain";
/** @type {Record<string, string>} */
const ESCAPED = { "\\n": "\n", "\\r": "\r", "\\t": "\t", "\\\\": "\\", '\\"': '"' };
const INNER_QUOTES = "quotes inside a word may be a part of it. Put quotes around the whole word.";
const COMMENT = "a comment needs a line of its own, and an argument that starts with # needs quotes.";
const TWO_FORMS = "the colons may separate fields from values, or be a part of them. HMSET never splits at colons.";

/** The words of a line. Throws if it cannot be read, or can be read in several ways. @param {string} line */
export function split(line) {
  const pieces = piecesByWord(line);
  refuseJsonWithBlanks(line, pieces);
  pieces.forEach(keepBracketedQuotes);
  const words = pieces.map((word) => word.map(contentOf).join(""));
  const comment = pieces.findIndex((word, at) => beginsComment(asTyped(word), words, at));
  const unclear = pieces.findIndex(losesInnerQuotes);
  if (comment < 0 && unclear < 0) return words;
  const isCommentFirst = comment >= 0 && (unclear < 0 || comment <= unclear);
  const withoutComment = comment < 0 ? [] : meaningsOf(pieces.slice(0, comment));
  throw ambiguous(isCommentFirst ? COMMENT : INNER_QUOTES, [...withoutComment, ...meaningsOf(pieces)]);
}

/** @param {Piece[]} word */
const asTyped = (word) => word.map(({ text }) => text).join("");

/** @param {string} typed @param {string[]} words @param {number} at */
function beginsComment(typed, words, at) {
  if (at === 0 || !LIKE_A_COMMENT.test(typed) || !fitsUsage(words.slice(0, at))) return false;
  return !(typed === "#" && /^SORT(_RO)?$/i.test(words[0]) && words[at - 1].toUpperCase() === "GET");
}

/** The words if the quotes inside them are apostrophes, are kept, or are removed. @param {Piece[][]} words */
function meaningsOf(words) {
  const removed = words.map((word) => word.map(contentOf).join(""));
  const kept = words.map((word, at) => (losesInnerQuotes(word) ? asTyped(word) : removed[at]));
  const apostrophes = kept.flatMap((word, at) =>
    word === removed[at] || word.includes('"') ? [word] : word.split(/[ \t\r\n\v\f]+/),
  );
  return [apostrophes, kept, removed];
}

/** The error that shows a line to type for each meaning. @param {string} reason @param {string[][]} meanings */
function ambiguous(reason, meanings) {
  const clear = meanings.flatMap((words) => (isAmbiguousHset(words) ? hsetMeanings(words) : [words]));
  const lines = new Set(clear.filter(fitsUsage).map((words) => words.map(quotedIfNeeded).join(" ")));
  return new Error(lines.size ? [`${reason} Type what you mean:`, ...lines].join("\n  ") : reason);
}

/** The page has no table of commands, so it knows only the most common ones. @param {string[]} words */
function fitsUsage([name, ...args]) {
  const command = name.toUpperCase();
  if (["GET", "INCR", "DECR", "HGETALL", "SMEMBERS"].includes(command)) return args.length === 1;
  if (["HGET", "SHAS"].includes(command)) return args.length === 2;
  if (command === "SET") return args.length >= 2 && args.slice(2).every((word) => /^\w+$/.test(word));
  if (command === "HSET" && args.length >= 2 && args.slice(1).every(hasColon)) return true;
  if (["HSET", "HMSET"].includes(command)) return args.length >= 3 && args.length % 2 === 1;
  return args.length >= (/^(HDEL|SSET|SDEL|SADD|[LR]PUSH)$/.test(command) ? 2 : 1);
}

/** @param {string} word */
function quotedIfNeeded(word) {
  if (word.includes('"') && !/['\p{Cc}]/u.test(word)) return `'${word}'`;
  if (!/^$|^#|[\s"'[{\p{Cc}]/u.test(word)) return word;
  const escaped = word
    .replace(/[\\"]/g, "\\$&")
    .replace(/\p{Cc}/gu, (control) => encodeURI(control).replaceAll("%", "\\x"));
  return `"${escaped}"`;
}

/** Whether a line break outside quotes separates two words. @param {string} text */
export function hasSeveralLines(text) {
  return [...text.trim().matchAll(PIECE)].some(([piece]) => !/^["']./s.test(piece) && LINE_BREAK.test(piece));
}

/** The kind of a quoted piece is its quote. @param {string} line */
function piecesByWord(line) {
  /** @type {Piece[][]} */
  const words = [[]];
  let start = 0;
  for (const [text] of line.matchAll(PIECE)) {
    const kind = /^["']./s.test(text) ? text[0] : PLAIN;
    if (/^[ \t\r\n\v\f]/.test(text)) words.push([]);
    else words[words.length - 1].push({ kind, text, start });
    start += text.length;
  }
  if (start === line.length) return words.filter((word) => word.length);
  const hint = line[start] === "'" ? ` For an apostrophe, use double quotes: "it's".` : "";
  throw new Error(`the quote at column ${start + 1} is not closed: ${shortened(line.slice(start), 24)}${hint}`);
}

/** The outermost pairs of brackets, in order. Brackets in quotes do not count. @param {Piece[]} pieces */
function bracketed(pieces) {
  const unclosed = [];
  const spans = [];
  for (const piece of pieces.filter(({ kind }) => kind === PLAIN)) {
    for (const bracket of piece.text.matchAll(/[[\]{}]/g)) {
      const position = piece.start + bracket.index;
      if ("[{".includes(bracket[0])) unclosed.push(position);
      else if (unclosed.length) {
        const start = Number(unclosed.pop());
        while (spans.length && spans[spans.length - 1].start > start) spans.pop();
        spans.push({ start, stop: position + 1 });
      }
    }
  }
  return spans;
}

/** @param {Piece[]} word */
function keepBracketedQuotes(word) {
  const spans = bracketed(word);
  let next = 0;
  for (const piece of word) {
    while (spans[next]?.stop <= piece.start) next += 1;
    if (spans[next]?.start < piece.start) piece.kind = PLAIN;
  }
}

/** @param {string} line @param {Piece[][]} words */
function refuseJsonWithBlanks(line, words) {
  for (const { start, stop } of bracketed(words.flat())) {
    const text = line.slice(start, stop);
    if (piecesByWord(text).length === 1 || !/[,"]/.test(text) || !isJson(text)) continue;
    const inQuotes = text.includes("'") ? JSON.stringify(text) : `'${text}'`;
    throw new Error(`JSON with spaces between its parts needs quotes around it: ${shortened(inQuotes, 200)}`);
  }
}

/** @param {string} text */
function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** @param {Piece[]} word */
function losesInnerQuotes(word) {
  return word.slice(1).some((second, at) => {
    const first = word[at];
    const isDeliberate = [PLAIN + PLAIN, `'"`, `"'`].includes(first.kind + second.kind);
    return !isDeliberate && !first.text.endsWith(":");
  });
}

/** @param {Piece} piece */
function contentOf({ kind, text }) {
  if (kind === PLAIN) return text;
  const content = text.slice(1, -1);
  return kind === '"' ? content.replace(/(?:\\x[0-9A-Fa-f]{2})+|\\[nrt\\"]/g, unescaped) : content;
}

/** @param {string} escapes */
function unescaped(escapes) {
  try {
    return ESCAPED[escapes] ?? decodeURIComponent(escapes.replaceAll("\\x", "%"));
  } catch {
    throw new Error(`${shortened(escapes, 24)} is not UTF-8. This line sends only text; the prompt takes any bytes.`);
  }
}

/** @param {string} text @param {number} length */
const shortened = (text, length) => (text.length <= length ? text : `${text.slice(0, length)}…`);

/** @param {string} word */
const hasColon = (word) => word.includes(":");

/**
 * The command that the words stand for. As at the prompt, `HSET hash field:value …` has pairs with colons.
 * Throws if the user may have meant the other form of HSET.
 *
 * @param {string[]} words
 * @returns {string[]}
 */
export function commandOf(words) {
  if (isAmbiguousHset(words)) throw ambiguous(TWO_FORMS, [words]);
  const pairs = words.slice(2);
  if (words[0]?.toUpperCase() !== "HSET" || !pairs.every(hasColon)) return words;
  return [...words.slice(0, 2), ...pairs.flatMap((pair) => pair.split(/:(.*)/s, 2))];
}

/** Matches name:Ada, but not a value that has its own colon: a URL, an address, a Windows path or JSON. */
const PLAIN_PAIR =
  /^(?!localhost:|mailto:|urn:|[\w-]+\.[\w.-]+:\d\d)[@$\w\x80-\uffff](?:[\w\x80-\uffff -]*|[\w.-]*):(?!\/\/|\\|:\w)/;
const JSON_AS_FIELD = /^[[{][^:]*"/;

/** The prompt has the same rules in `cli/prompt/translate.py`. @param {string[]} words */
function isAmbiguousHset([name, , ...args]) {
  if (name?.toUpperCase() !== "HSET") return false;
  if (!args.every(hasColon)) return args.some((word, at) => at % 2 === 0 && hasColon(word));
  if (args.some((word) => JSON_AS_FIELD.test(word))) return true;
  if (args.length % 2) return false;
  if (new Set(args.map((word) => word.split(":")[0])).size < args.length) return true;
  const isTime = (/** @type {number} */ at) => /^\d[^:]*:\d/.test(args[at]) && !/^\d/.test(args[at - 1]);
  return args.some((word, at) => at % 2 === 1 && (isTime(at) || !PLAIN_PAIR.test(word)));
}

/** @param {string[]} words */
function hsetMeanings(words) {
  return [asPairs(words, true), asPairs(words, false), ["HMSET", ...words.slice(1)]];
}

/** @param {string[]} words @param {boolean} withSpaces  Whether words without a colon continue a pair's value. */
function asPairs(words, withSpaces) {
  const args = words.slice(0, 2);
  let isContinued = false;
  for (const word of words.slice(2)) {
    if (args.length % 2) args.push(word);
    else if (JSON_AS_FIELD.test(word)) args.push("json", word);
    else if (hasColon(word)) {
      args.push(...word.split(/:(.*)/s, 2));
      isContinued = withSpaces;
    } else if (isContinued) args[args.length - 1] += ` ${word}`;
    else args.push(word);
  }
  return args;
}
