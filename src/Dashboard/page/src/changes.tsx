// What a change did, in the words of the server.
import { count } from './format';
import { Shown } from './shown';

export interface ChangeWords {
    /** Stands before the name of the key. */
    verb: string;
    isFlag: boolean;
    description: string | null;
    parts: { name: string; before: string | null; after: string | null }[];
    more: number;
}

export const Parts = ({ of }: { of: ChangeWords }) => (
    <div class="parts">
        {of.parts.map(({ name, before, after }, i) => (
            <p key={i}>
                {name !== '' && <span class="soft"><Shown of={name} />: </span>}
                {before !== null && <span class="soft">{after === null && 'was '}<Shown of={before || '(empty)'} /></span>}
                {before !== null && after !== null && ' → '}
                {after !== null && <Shown of={after || '(empty)'} />}
            </p>
        ))}
        {of.more > 0 && <p class="soft">and {count(of.more)} more</p>}
    </div>
);

export const Described = ({ of }: { of: ChangeWords | null | undefined }) =>
    of?.description ? <span class="soft"> · <Shown of={of.description} /></span> : null;
