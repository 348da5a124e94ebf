/** Kubernetes resource quantities, such as `250m` and `1.5Gi`. */
import { type Sample, type SampleLabels, sanitized } from './family.ts';

export type ResourceList = Readonly<Record<string, string>>;

const exponents: Readonly<Record<string, number>> = {
  n: -9,
  u: -6,
  m: -3,
  k: 3,
  M: 6,
  G: 9,
  T: 12,
  P: 15,
  E: 18,
};

/** NaN if the text is not a quantity. */
export function parseQuantity(text: string): number {
  const [, digits, prefix = '', isBinary] = /^([+-]?[\d.]+)([numkKMGTPE])(i)?$/.exec(text) ?? [];
  if (digits === undefined) return Number(text);
  if (isBinary) return Number(digits) * 1024 ** ('KMGTPE'.indexOf(prefix) + 1);
  return Number(`${digits}e${exponents[prefix]}`);
}

function unitOf(resource: string): string | undefined {
  if (resource === 'cpu') return 'core';
  if (/^(memory$|storage$|ephemeral-storage$|hugepages-|attachable-volumes-)/.test(resource)) return 'byte';
  const isExtended = resource.includes('/') && !resource.includes('kubernetes.io/');
  return isExtended || resource === 'pods' ? 'integer' : undefined;
}

/** Resources without a known unit are left out. */
export function resourceSamples(list: ResourceList | undefined, labels?: SampleLabels): Sample[] {
  return Object.entries(list ?? {}).flatMap(([name, quantity]): Sample[] => {
    const unit = unitOf(name);
    return unit === undefined
      ? []
      : [[{ ...labels, resource: sanitized(name), unit }, parseQuantity(quantity)]];
  });
}
