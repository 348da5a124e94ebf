/** Renders each object once, when it changes, so that a scrape only joins text and the objects need not be kept. */
import type { KubernetesObject } from '../../../collect/discovery/index.ts';
import { escapeLabelValue } from '../exposition.ts';
import { type Family, type Resource, type SampleLabels, type StateObject, unixSeconds } from './family.ts';
import { labelsFamily } from './label_allowlist.ts';

export interface RenderedObject extends KubernetesObject {
  /** The labels that all series of the object start with. */
  readonly identity: string;
  /** For each family, the rest of its lines. Leaving out the name and `identity` saves two thirds of the memory. */
  readonly tails: readonly string[];
}

const chunkLength = 96 * 1024;
const created: Family<StateObject> = [
  'Creation of the object, in Unix time.',
  ({ metadata }) => unixSeconds(metadata.creationTimestamp),
];

function labelsText(labels: SampleLabels): string {
  let text = '';
  for (const name in labels) text += `,${name}="${escapeLabelValue(labels[name] ?? '')}"`;
  return text;
}

export class Renderer {
  readonly #resource: Resource;
  readonly #families: readonly (readonly [name: string, family: Family<never>])[];

  constructor(resource: Resource, allowedLabels: readonly string[]) {
    const labels = allowedLabels.length > 0 && { labels: labelsFamily(allowedLabels) };
    this.#resource = resource;
    this.#families = Object.entries({ created, ...labels, ...resource.families }).map(([rest, family]) => [
      rest === '' ? `kube_${resource.kind}` : `kube_${resource.kind}_${rest}`,
      family,
    ]);
  }

  render(object: KubernetesObject): RenderedObject {
    const { kind, nameLabel = kind, hasUidLabel } = this.#resource;
    const { name, namespace, uid } = object.metadata;
    const complete = { spec: {}, status: {}, ...object };
    const identity = { ...(namespace && { namespace }), [nameLabel]: name, ...(hasUidLabel && { uid }) };
    return {
      metadata: namespace === undefined ? { name } : { name, namespace },
      identity: labelsText(identity).slice(1),
      tails: this.#families.map(([, [, read]]) => {
        const samples = read(complete as never) ?? [];
        const lines =
          typeof samples === 'number'
            ? [`} ${samples}`]
            : samples.map(([labels, value]) => `${labelsText(labels)}} ${value}`);
        return [...lines, ''].join('\n');
      }),
    };
  }

  *exposition(objects: readonly RenderedObject[]): Generator<string> {
    let chunk = '';
    for (const [index, [name, [help]]] of this.#families.entries()) {
      chunk += `# HELP ${name} ${help}\n# TYPE ${name} ${name.endsWith('_total') ? 'counter' : 'gauge'}\n`;
      for (const { identity, tails } of objects) {
        const tail = tails[index] ?? '';
        if (tail === '') continue;
        const head = `${name}{${identity}`;
        for (let start = 0, end = 0; start < tail.length; start = end) {
          end = tail.indexOf('\n', start) + 1;
          chunk += head + tail.slice(start, end);
        }
        if (chunk.length < chunkLength) continue;
        yield chunk;
        chunk = '';
      }
    }
    yield chunk;
  }
}
