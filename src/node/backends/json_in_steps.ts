/** JSON.stringify for responses whose lists are too long to encode at once. */
import { concatBytes, type Steps } from '../../lib/base/index.ts';

const charactersPerStep = 1 << 17;
const encoder = new TextEncoder();

function* textsOf(value: object, [listName, ...deeper]: readonly string[]): Generator<string> {
  const list: unknown = listName && Reflect.get(value, listName);
  if (!Array.isArray(list) || list.length === 0) return yield JSON.stringify(value);
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  for (const [i, [name, field]] of fields.entries()) {
    yield `${i === 0 ? '{' : ','}${JSON.stringify(name)}:${name === listName ? '[' : JSON.stringify(field)}`;
    if (name !== listName) continue;
    for (const [at, item] of list.entries()) {
      yield* textsOf(item, deeper);
      yield at === list.length - 1 ? ']' : ',';
    }
  }
  yield '}';
}

/** `path` names a list of objects in `value`, then a list in each of those, and so on. */
export function* jsonInSteps(value: object, path: readonly string[]): Steps<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let pending = '';
  for (const text of textsOf(value, path)) {
    pending += text;
    if (pending.length < charactersPerStep) continue;
    chunks.push(encoder.encode(pending));
    pending = '';
    yield;
  }
  return concatBytes([...chunks, encoder.encode(pending)]);
}
