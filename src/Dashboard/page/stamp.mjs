// Records the hashes of the bundle and of its sources, so that BundleTests finds a stale bundle without Node.
import { createHash } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';

const files = ['build.mjs', 'index.html', 'package-lock.json', 'package.json', 'tsconfig.json'];
for (const folder of ['src', '../wwwroot']) {
    const entries = await readdir(folder, { recursive: true, withFileTypes: true });
    files.push(...entries.filter(entry => entry.isFile() && !entry.name.startsWith('.')).map(entry => `${entry.parentPath}/${entry.name}`.replaceAll('\\', '/')));
}

const lines = await Promise.all(files.sort().map(async file => `${createHash('sha256').update(await readFile(file)).digest('hex')}  ${file}\n`));
await writeFile('bundle.sha256', lines.join(''));
