namespace Quicksilver.Configuration;

/// <summary>
/// One path of a <see cref="SettingsTree"/>. A setting with one claim and no children has no details, which saves memory.
/// </summary>
/// <param name="Setting">The claim that wins, with the spelling of the first one; null if the path has no value.</param>
internal readonly record struct PathNode(PathClaim? Setting, PathNode.Details? More)
{
    internal sealed record Details(PathClaim[] Claims, ClaimSet Children, PathClaim First);

    /// <summary>All for exactly this path, in their order.</summary>
    public PathClaim[] Claims => More?.Claims ?? (Setting is null ? [] : [Setting]);

    /// <summary>The <see cref="First"/> of each child.</summary>
    public ClaimSet Children => More?.Children ?? default;

    /// <summary>The first claim at or below this path. It is a value if there is any setting, and gives the section its spelling.</summary>
    public PathClaim? First => More?.First ?? Setting;
}

/// <summary>Claims by their paths, and the settings that result. Immutable; a change costs the paths that it touches.</summary>
/// <param name="Arrays">For each section that is a JSON array, the claim of the last layer.</param>
/// <param name="Top">The children of the root.</param>
internal readonly record struct SettingsTree(NameMap<PathNode> Nodes, NameMap<PathClaim> Arrays, ClaimSet Top)
{
    public static readonly SettingsTree Empty = new(default, default, default);

    /// <summary>The offset at which the name of a child ends in the path of its first claim.</summary>
    public static int EndOfChild(string? section, PathClaim first) =>
        first.Path.IndexOf(':', (section?.Length ?? -1) + 1) is >= 0 and var end ? end : first.Path.Length;

    /// <summary>The last layer that has an array at or above a path, or -1.</summary>
    public int ArrayLayerOf(ReadOnlySpan<char> path)
    {
        var layer = -1;
        for (var end = Arrays.IsEmpty ? -1 : path.Length; end >= 0; end = path[..end].LastIndexOf(':'))
        {
            layer = Math.Max(layer, Arrays.Find(path[..end])?.Layer ?? -1);
        }

        return layer;
    }

    /// <param name="added">Each replaces a claim that has the same place in the order.</param>
    /// <param name="onChanged">Gets the claims of each path before and after.</param>
    public SettingsTree With(IEnumerable<PathClaim> removed, IEnumerable<PathClaim> added, Action<PathClaim[], PathClaim[]> onChanged)
    {
        var edit = new Edit(Nodes, Top);
        foreach (var claim in removed)
        {
            edit[claim.Path].Remove(claim);
        }

        foreach (var claim in added)
        {
            edit[claim.Path].Add(claim);
        }

        List<(string, int, PathClaim?)> arrays = [];
        foreach (var draft in edit.All.Where(draft => draft.HasArray).ToList())
        {
            var array = Array.FindLast(draft.Claims, claim => claim.Kind == ClaimKind.Array);
            arrays.Add((draft.Path, draft.Path.Length, array));

            // An array replaces that of an earlier layer whole; merged by index, it would inherit elements and their fields.
            if (array?.Layer != Arrays.Find(draft.Path)?.Layer)
            {
                edit.TouchBelow(draft);
            }
        }

        var next = this with { Arrays = Arrays.With(arrays) };
        var nodes = Nodes.With(edit.Resolve(next, onChanged));
        return next with { Nodes = nodes, Top = edit.Root.Children };
    }

    private sealed class Edit(NameMap<PathNode> nodes, ClaimSet top)
    {
        private readonly Dictionary<string, Draft> _drafts = new(StringComparer.OrdinalIgnoreCase);
        private readonly List<List<Draft>> _byDepth = [];

        public Draft Root { get; } = new("", default) { Children = top };

        public IEnumerable<Draft> All => _drafts.Values;

        public Draft this[string path]
        {
            get
            {
                if (!_drafts.TryGetValue(path, out var draft))
                {
                    var depth = path.AsSpan().Count(':');
                    while (_byDepth.Count <= depth)
                    {
                        _byDepth.Add([]);
                    }

                    _byDepth[depth].Add(_drafts[path] = draft = new(path, nodes.Find(path)));
                }

                return draft;
            }
        }

        public void TouchBelow(Draft section)
        {
            for (var left = new Stack<Draft>([section]); left.TryPop(out var draft);)
            {
                foreach (var child in draft.Children.All)
                {
                    left.Push(this[child.Path[..EndOfChild(draft.Path, child)]]);
                }
            }
        }

        /// <summary>Children come before their sections, which change only if the first claim of a child does.</summary>
        public List<(string, int, PathNode)> Resolve(SettingsTree arrays, Action<PathClaim[], PathClaim[]> onChanged)
        {
            List<(string, int, PathNode)> resolved = new(_drafts.Count);
            for (var depth = _byDepth.Count - 1; depth >= 0; depth--)
            {
                foreach (var draft in _byDepth[depth])
                {
                    var node = draft.Resolve(arrays.ArrayLayerOf(draft.Path));
                    resolved.Add((node.First?.Path ?? draft.Path, draft.Path.Length, node));
                    onChanged(draft.Old.Claims, draft.Claims);
                    if (node.First != draft.Old.First)
                    {
                        var section = depth == 0 ? Root : this[draft.Path[..draft.Path.LastIndexOf(':')]];
                        section.Children = section.Children.Replace(draft.Old.First, node.First);
                    }
                }
            }

            return resolved;
        }
    }

    private sealed class Draft(string path, PathNode old)
    {
        public string Path => path;

        public PathNode Old { get; } = old;

        public PathClaim[] Claims { get; private set; } = old.Claims;

        /// <summary>True if the claim of an array was added or removed.</summary>
        public bool HasArray { get; private set; }

        public ClaimSet Children { get; set; } = old.Children;

        public void Remove(PathClaim claim) => Change(claim, []);

        public void Add(PathClaim claim) => Change(claim, [claim]);

        public PathNode Resolve(int arrayLayer)
        {
            PathClaim? first = null, last = null;
            foreach (var claim in Claims)
            {
                (first, last) = claim.Kind == ClaimKind.Value && claim.Layer >= arrayLayer ? (first ?? claim, claim) : (first, last);
            }

            var setting = last?.Path == first?.Path ? last : last! with { Path = first!.Path };
            if (Children.Min is null && Claims.Length == (setting is null ? 0 : 1))
            {
                return new(setting, null);
            }

            first ??= Claims is [var own, ..] ? own with { Kind = ClaimKind.Replaced } : null;
            first = first is null || (Children.Min is { } below && PathClaim.Order.Compare(below, first) < 0) ? Children.Min : first;
            return new(setting, new(Claims, Children, first!));
        }

        private void Change(PathClaim place, ReadOnlySpan<PathClaim> claims)
        {
            Claims = ClaimSet.Splice(Claims, place, claims);
            HasArray |= place.Kind == ClaimKind.Array;
        }
    }
}
