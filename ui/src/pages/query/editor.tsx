import {
  acceptCompletion,
  autocompletion,
  closeBrackets,
  closeBracketsKeymap,
  closeCompletion,
  completionStatus,
  moveCompletionSelection,
} from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap, insertNewlineAndIndent } from '@codemirror/commands';
import { bracketMatching, HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { lintKeymap } from '@codemirror/lint';
import { Prec } from '@codemirror/state';
import { EditorView, keymap, placeholder } from '@codemirror/view';
import { tags } from '@lezer/highlight';
import { PromQLExtension } from '@prometheus-io/codemirror-promql';
import { type Ref, useEffect, useEffectEvent, useImperativeHandle, useRef } from 'react';
import { baseUrl } from '../../api/client.ts';
import { hasBuiltIns } from './variables.ts';

const highlighting = HighlightStyle.define([
  { tag: tags.string, color: 'var(--good)' },
  { tag: tags.number, color: 'var(--accent)' },
  { tag: tags.labelName, color: 'var(--info)' },
  {
    tag: [tags.keyword, tags.logicOperator, tags.modifier, tags.function(tags.variableName)],
    color: 'var(--keyword)',
  },
  { tag: tags.comment, color: 'var(--muted)' },
]);

const theme = EditorView.theme({
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'var(--mono)', fontSize: '13.5px', lineHeight: '20px' },
  '.cm-content': { padding: '7px 4px', caretColor: 'var(--text)' },
  '.cm-placeholder': { color: 'var(--muted)' },
  '.cm-tooltip, .cm-panels': {
    background: 'var(--surface)',
    color: 'var(--text)',
    border: '1px solid var(--line)',
    borderRadius: '6px',
    boxShadow: 'var(--mantine-shadow-md)',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': {
    fontFamily: 'var(--mono)',
    fontSize: '13px',
    maxHeight: '20em',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': { padding: '5px 10px' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': { background: 'var(--inset)', color: 'var(--text)' },
  '.cm-completionMatchedText': { color: 'var(--accent)', fontWeight: '650', textDecoration: 'none' },
  '.cm-completionDetail': { float: 'right', marginLeft: '2em', color: 'var(--muted)', fontStyle: 'normal' },
});

function promql() {
  const extension = new PromQLExtension().setComplete({ remote: { url: baseUrl } });
  const lint = extension.getLinter().promQL();
  // The linter would report Grafana's variables as syntax errors.
  const promQL = () => (view: EditorView) => (hasBuiltIns(view.state.doc.toString()) ? [] : lint(view));
  return extension.setLinter({ promQL }).asExtension();
}

export interface EditorHandle {
  text(): string;
  replace(text: string): void;
  /** Replaces the selection. */
  insert(text: string): void;
}

function replaceText(view: EditorView | undefined, text: string) {
  if (!view || view.state.doc.toString() === text) return;
  const insert = view.state.toText(text);
  view.dispatch({
    changes: { from: 0, to: view.state.doc.length, insert },
    selection: { anchor: insert.length },
  });
}

/** The editor owns the text while it is typed; a change of `expr` replaces it. */
export function Editor({
  expr,
  onRun,
  onFocus,
  onChange,
  ref,
}: {
  expr: string;
  onRun?: () => void;
  onFocus?: () => void;
  onChange?: (text: string) => void;
  ref?: Ref<EditorHandle>;
}) {
  const parent = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView>(undefined);
  const run = useEffectEvent((editor: EditorView) => {
    closeCompletion(editor);
    onRun?.();
    return true;
  });
  const changed = useEffectEvent((text: string) => onChange?.(text));
  useImperativeHandle(ref, () => ({
    text: () => view.current?.state.doc.toString() ?? '',
    replace: (text) => replaceText(view.current, text),
    insert: (text) => view.current?.dispatch(view.current.state.replaceSelection(text)),
  }));
  useEffect(() => {
    const editor = new EditorView({
      parent: parent.current ?? undefined,
      extensions: [
        theme,
        history(),
        bracketMatching(),
        closeBrackets(),
        syntaxHighlighting(highlighting),
        // Nothing is preselected, so that Enter runs what was typed unless the user chose a completion.
        autocompletion({ icons: false, selectOnOpen: false, interactionDelay: 0 }),
        EditorView.domEventHandlers({ blur: (_, editor) => cancelPendingCompletion(editor) }),
        promql(),
        placeholder('Enter a PromQL expression'),
        EditorView.lineWrapping,
        EditorView.updateListener.of(({ docChanged, state }) => docChanged && changed(state.doc.toString())),
        EditorView.contentAttributes.of({ 'aria-label': 'PromQL expression' }),
        Prec.high(
          keymap.of([
            { key: 'Enter', run, shift: insertNewlineAndIndent },
            { key: 'Mod-Enter', run },
            { key: 'Tab', run: completeFirst },
          ]),
        ),
        keymap.of([...closeBracketsKeymap, ...defaultKeymap, ...historyKeymap, ...lintKeymap]),
      ],
    });
    view.current = editor;
    return () => editor.destroy();
  }, []);
  useEffect(() => replaceText(view.current, expr), [expr]);
  return <div ref={parent} className="editor" onFocusCapture={onFocus} />;
}

/** On blur, CodeMirror closes only a list that is already shown. */
function cancelPendingCompletion(view: EditorView): void {
  if (completionStatus(view.state) === 'pending') closeCompletion(view);
}

function completeFirst(view: EditorView): boolean {
  return acceptCompletion(view) || (moveCompletionSelection(true)(view) && acceptCompletion(view));
}
