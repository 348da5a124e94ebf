/** How blocks and their marks are named in a data directory or a bucket. */

export function isBlockName(name: string): boolean {
  return /^[0-9A-HJKMNP-TV-Z]{26}$/i.test(name);
}

/** Relative to the block's folder. Thanos writes the first mark, and Mimir and Cortex both. */
export function deletionMarksOf(name: string): string[] {
  return ['deletion-mark.json', `../markers/${name}-deletion-mark.json`];
}
