// The building blocks that give all pages one look.
import type { ComponentChildren } from 'preact';
import type { Level } from './api';
import { LevelMark } from './parts';

/** A level of health, work in progress (`active`), or a fact that is neither good nor bad (`plain`). */
export type Tone = Level | 'active' | 'plain';

/** A state in a word or two. A level also gets its symbol, so that the meaning does not depend on colour. */
export const Badge = ({ tone = 'plain', children }: { tone?: Tone; children: ComponentChildren }) => (
    <span class={`badge ${tone}`}>
        {tone !== 'active' && tone !== 'plain' && <span aria-hidden="true"><LevelMark level={tone} /></span>}
        {children}
    </span>
);

/** One large number with its name. It belongs in a `<dl class="stats">`. */
export const Stat = ({ name, tone = 'plain', children }: { name: string; tone?: Tone; children: ComponentChildren }) => (
    <div class={tone}><dt>{name}</dt><dd>{children}</dd></div>
);
