// Writes the page to ../wwwroot, which is committed: `dotnet build` needs no Node.
import { build } from 'esbuild';
import { appendFile, copyFile, mkdir, readFile, rm, writeFile } from 'node:fs/promises';

const target = new URL('../wwwroot/', import.meta.url).pathname;
await rm(target, { recursive: true, force: true });
await mkdir(target);
// Their licences ask to be part of each copy.
const { packages } = JSON.parse(await readFile('package-lock.json', 'utf8'));
const shipped = Object.entries(packages).filter(([folder, { dev }]) => folder && !dev);
const licences = await Promise.all(shipped.map(
    async ([folder, { version }]) => `${folder.replace('node_modules/', '')} ${version}\n${await readFile(`${folder}/LICENSE`, 'utf8')}`));
await writeFile('../THIRD-PARTY-NOTICES.txt', licences.join('\n').replaceAll('\r', ''));
const { metafile } = await build({
    entryPoints: { dashboard: 'src/main.tsx' },
    outdir: target,
    bundle: true,
    // The editor is a chunk. Its name has a hash, so that a page that was open during an upgrade cannot load another version.
    splitting: true,
    metafile: true,
    minify: true,
    format: 'esm',
    target: 'es2024',
    charset: 'utf8',
    legalComments: 'none',
    logLevel: 'warning',
});
for (const [file, { inputs }] of Object.entries(metafile.outputs).filter(([name]) => name.endsWith('.js'))) {
    const used = licences.filter((_, i) => Object.keys(inputs).some(input => input.includes(`${shipped[i][0]}/`)));
    await appendFile(file, `/*\n${used.join('\n')}*/\n`);
}

await copyFile('index.html', `${target}index.html`);
