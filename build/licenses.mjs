/** Collects the licences of bundled packages. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Native addons keep the sources of the libraries that they link in deps/NAME/NAME. */
function licenseFiles(directory) {
  const entries = (path) => readdirSync(path, { withFileTypes: true });
  const folders = (path) => entries(path).flatMap((one) => (one.isDirectory() ? [join(path, one.name)] : []));
  const deps = join(directory, 'deps');
  return [directory, ...(existsSync(deps) ? folders(deps).flatMap(folders) : [])].flatMap((path) =>
    entries(path)
      .filter((one) => one.isFile() && /^(licen[cs]e|copying|notice)/i.test(one.name))
      .map(({ name }) => join(path, name)),
  );
}

/** linked/PACKAGE has the notices, mostly from Debian's packages, of libraries that are in a prebuilt binary without their sources. */
function linkedLibraries(name) {
  const folder = fileURLToPath(new URL(`linked/${basename(name)}`, import.meta.url));
  return (existsSync(folder) ? readdirSync(folder).sort() : []).map(
    (file) => `### ${basename(file, '.txt')}\n\n${readFileSync(join(folder, file), 'utf8').trim()}`,
  );
}

/** Markdown, with a section for each package. */
export function licensesOf(directories) {
  const sections = directories.map((directory) => {
    const { name, version, license, author } = JSON.parse(
      readFileSync(join(directory, 'package.json'), 'utf8'),
    );
    const texts = licenseFiles(directory).map((path) => readFileSync(path, 'utf8').trim());
    if (texts.length === 0 && license === undefined) throw new Error(`${name} states no licence`);
    texts.push(...linkedLibraries(name));
    const withoutFile = `The package has no licence file.${author ? ` Its author is ${author.name ?? author}.` : ''}`;
    return `## ${name} - ${version}${license ? ` (${license})` : ''}\n\n${texts.join('\n\n') || withoutFile}\n`;
  });
  return [...new Set(sections)].sort().join('\n');
}
