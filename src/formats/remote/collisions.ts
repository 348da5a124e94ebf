/**
 * Notices when relabeling gives several live series the same labels. Storage refuses only conflicting samples, and would
 * interleave the others. The series cache numbers each form in which a series was sent, its source, in order of arrival.
 */
export class Collisions {
  /** By the number of a cached series: its last source. */
  #sources = new Int32Array(256);

  /**
   * A newer source may have succeeded the last one, as a new pod does. Two are live only if they share a request, or if
   * an older one returns.
   */
  collides(series: number, source: number, isInRequest: boolean): boolean {
    if (series >= this.#sources.length) {
      const larger = new Int32Array(series * 2);
      larger.set(this.#sources);
      this.#sources = larger;
    }
    const last = this.#sources[series] as number;
    this.#sources[series] = source;
    return isInRequest ? source !== last : source < last;
  }
}
