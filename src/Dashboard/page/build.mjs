// Writes the page to ../wwwroot, which is committed: `dotnet build` needs no Node.
import { build } from 'esbuild';
import { copyFile, mkdir, readFile, rm, writeFile } from 'node:fs/promises';

const target = new URL('../wwwroot/', import.meta.url).pathname;
await rm(target, { recursive: true, force: true });
await mkdir(target);
// Their licences ask to be part of each copy.
const { packages } = JSON.parse(await readFile('package-lock.json', 'utf8'));
const licences = await Promise.all(Object.entries(packages).filter(([folder, { dev }]) => folder && !dev).map(
    async ([folder, { version }]) => `${folder.replace('node_modules/', '')} ${version}\n${await readFile(`${folder}/LICENSE`, 'utf8')}`));
await writeFile('../THIRD-PARTY-NOTICES.txt', licences.join('\n').replaceAll('\r', ''));
await build({
    entryPoints: { dashboard: 'src/main.tsx' },
    outdir: target,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2024',
    charset: 'utf8',
    legalComments: 'none',
    footer: { js: `/*\n${licences.join('\n')}*/` },
    logLevel: 'warning',
});
await copyFile('index.html', `${target}index.html`);
