/** The CycloneDX list of bundled packages. They are dev dependencies, so scanners would not find them otherwise. */
import { readFileSync } from 'node:fs';

/** Scanners recognize the ending. */
export const sbomPath = 'dist/torchring.cdx.json';

const purlOf = (name, version) => `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`;

/** Takes the packages from the headings of licence lists, which Vite and licenses.mjs write alike. */
export function sbomOf(licenses) {
  const components = new Map();
  for (const [, name, version] of licenses.matchAll(/^## (\S+) - (\d+\.\d+\.\d+\S*)/gm)) {
    const purl = purlOf(name, version);
    components.set(purl, { type: 'library', 'bom-ref': purl, name, version, purl });
  }
  const { name, version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'));
  const sbom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: { type: 'application', name, version } },
    components: [...components.keys()].sort().map((purl) => components.get(purl)),
  };
  return `${JSON.stringify(sbom, undefined, 2)}\n`;
}
