import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import { defineConfig, type Plugin } from 'vite';

/** Writes `.br` and `.gz` files beside the text assets, so that nodes never compress them. */
const precompress: Plugin = {
  name: 'precompress',
  writeBundle({ dir = '' }, bundle) {
    for (const name of Object.keys(bundle).filter((file) => /\.(js|css)$/.test(file))) {
      const path = join(dir, name);
      const content = readFileSync(path);
      writeFileSync(`${path}.gz`, gzipSync(content, { level: 9 }));
      writeFileSync(
        `${path}.br`,
        brotliCompressSync(content, { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } }),
      );
    }
  },
};

/** @grafana/data builds schemas for theme files, which the UI never reads. Their library probes `eval`, which our CSP reports. */
const withoutThemeSchemas: Plugin = {
  name: 'without-theme-schemas',
  transform: {
    filter: { id: /@grafana\/data\/dist\/esm\/themes\// },
    handler: (code) =>
      code.replace(
        "import * as z from 'zod';",
        'const z = new Proxy(() => {}, { get: () => z, apply: () => z });',
      ),
  },
};

/** These modules of @grafana/data compile the patterns of transformations, overrides and value mappings. */
const withBoundedPatterns: Plugin = {
  name: 'with-bounded-patterns',
  transform: {
    filter: { id: /@grafana\/data\/dist\/esm\/(text\/string\.|transformations\/)/, code: 'new RegExp(' },
    handler(code) {
      const path = fileURLToPath(new URL('../src/server/dashboards/bounded_regexp.ts', import.meta.url));
      return `import { BoundedRegExp as RegExp } from ${JSON.stringify(path)};\n${code}`;
    },
  },
};

const backend = process.env['TORCHRING_URL'] ?? 'http://127.0.0.1:9090';

export default defineConfig({
  // Relative URLs work under any route prefix and behind proxies that rewrite paths.
  base: './',
  plugins: [withoutThemeSchemas, withBoundedPatterns, precompress],
  resolve: {
    // These save 800 KB of what @grafana/data imports: translation machinery, and time zone rules since 1800.
    alias: [
      {
        find: '@grafana/i18n',
        replacement: fileURLToPath(new URL('src/pages/dashboards/data/i18n.ts', import.meta.url)),
      },
      {
        find: /^moment-timezone$/,
        replacement: 'moment-timezone/builds/moment-timezone-with-data-10-year-range.js',
      },
    ],
  },
  build: {
    outDir: '../dist/ui',
    emptyOutDir: true,
    assetsInlineLimit: 0,
    chunkSizeWarningLimit: 800,
    reportCompressedSize: false,
    license: { fileName: 'licenses.md' },
    rolldownOptions: {
      onLog(level, log, report) {
        // React libraries carry "use client", which only matters for server rendering.
        if (log.code !== 'MODULE_LEVEL_DIRECTIVE') report(level, log);
      },
    },
  },
  server: { proxy: { '^/(api|alertmanager|pushgateway)/': backend } },
});
