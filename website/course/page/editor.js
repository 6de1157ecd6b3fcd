/** The editor: Python with colours, and a mark at the line that is wrong. */

import { indentWithTab } from "@codemirror/commands";
import { python } from "@codemirror/lang-python";
import { indentUnit, syntaxHighlighting } from "@codemirror/language";
import { lintGutter, setDiagnostics } from "@codemirror/lint";
import { Compartment, EditorState, Prec } from "@codemirror/state";
import { EditorView, keymap } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";
import { basicSetup } from "codemirror";

export class Editor {
  #locked = new Compartment();
  /** Whether `onChange` is called: not while the page itself changes the text. */
  #isUser = true;

  /**
   * @param {HTMLElement} place
   * @param {{onChange: (text: string) => void, onCheck: () => void}} actions
   */
  constructor(place, { onChange, onCheck }) {
    const checks = { key: "Mod-Enter", run: () => (onCheck(), true) };
    const extensions = [
      Prec.highest(keymap.of([checks])),
      keymap.of([indentWithTab]),
      basicSetup,
      python(),
      indentUnit.of("    "),
      syntaxHighlighting(classHighlighter),
      lintGutter(),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ "aria-label": "Your code", tabindex: "0" }),
      EditorView.updateListener.of((/** @type {{docChanged: boolean}} */ update) => {
        if (update.docChanged && this.#isUser) onChange(this.text);
      }),
      this.#locked.of([]),
    ];
    this.#create = (text) => EditorState.create({ doc: text, extensions });
    this.view = new EditorView({ parent: place, state: this.#create("") });
  }

  /** A new state of the editor, with this text. @type {(text: string) => unknown} */
  #create;

  get text() {
    return this.view.state.doc.toString();
  }

  /** Show another text, without a way to undo that. @param {string} text @param {boolean} [isLocked] */
  open(text, isLocked = false) {
    this.#isUser = false;
    this.view.setState(this.#create(text));
    const lock = isLocked ? [EditorState.readOnly.of(true)] : [];
    this.view.dispatch({ effects: this.#locked.reconfigure(lock) });
    this.#isUser = true;
  }

  /**
   * Show the text that another tab has saved, and leave the cursor where it is.
   *
   * This cannot be undone: an undo that was meant for a typing error would remove all the work of the other tab.
   *
   * @param {string} text
   */
  follow(text) {
    const { head } = this.view.state.selection.main;
    this.open(text);
    this.view.dispatch({ selection: { anchor: Math.min(head, this.view.state.doc.length) } });
  }

  /** Replace the text, so that the user can undo it. @param {string} text */
  replace(text) {
    this.view.dispatch({ changes: { from: 0, to: this.view.state.doc.length, insert: text } });
  }

  /** Mark a line, and scroll to it; null removes the mark. @param {number | null} line @param {string} [message] */
  mark(line, message = "") {
    const { state } = this.view;
    if (line === null || line < 1 || line > state.doc.lines) {
      this.view.dispatch(setDiagnostics(state, []));
      return;
    }
    const { from, to, text } = state.doc.line(line);
    const start = from + text.length - text.trimStart().length;
    this.view.dispatch(setDiagnostics(state, [{ from: start, to, severity: "error", message }]));
    this.view.dispatch({ effects: EditorView.scrollIntoView(from, { y: "center" }) });
  }
}
