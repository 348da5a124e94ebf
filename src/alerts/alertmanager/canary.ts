/** Canary alerts are stored and replicated like any other, but take no route and inhibit nothing, whatever the configuration. */
import type { Labels } from '../../lib/model/index.ts';

const canaryLabel = '__canary__';

export const isCanary = (labels: Labels): boolean => labels.get(canaryLabel) !== '';

/** `posted`: an object with labels, as the API has checked. */
export function asCanary(posted: unknown): unknown {
  const alert = posted as { readonly labels: object };
  return { ...alert, labels: { ...alert.labels, [canaryLabel]: 'true' } };
}
