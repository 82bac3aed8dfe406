using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// A command read where it lies. <see cref="Parse"/> checks the header and the outer shape; conditions and mutations are read
/// one by one through the readers it gives out, each checked as it is read. <see cref="Validate"/> walks everything once.
/// </summary>
internal readonly ref struct CommandView
{
    /// <summary>Longest name of a principal in a record, bytes.</summary>
    internal const int MaxPrincipalBytes = 256;

    /// <summary>Where the options of a transaction are: after version, kind, operation id and keyspace.</summary>
    private const int OptionsAt = 2 + OperationId.SizeBytes + sizeof(uint);

    private readonly ReadOnlySpan<byte> _conditions;
    private readonly ReadOnlySpan<byte> _mutations;
    private readonly ReadOnlySpan<byte> _body;

    private CommandView(
        CommandKind kind, OperationId operationId, KeyspaceId keyspace, CommandOptions options, int conditionCount,
        ReadOnlySpan<byte> conditions, ReadOnlySpan<byte> mutations, ReadOnlySpan<byte> body)
    {
        Kind = kind;
        OperationId = operationId;
        Keyspace = keyspace;
        Options = options;
        ConditionCount = conditionCount;
        _conditions = conditions;
        _mutations = mutations;
        _body = body;
    }

    public CommandKind Kind { get; }

    /// <summary>The whole command, if it is a transaction.</summary>
    internal ReadOnlySpan<byte> Bytes { get; private init; }

    /// <summary>True if it puts or deletes one of the <see cref="LoadMarks"/>, or creates a keyspace with one.</summary>
    internal bool HasLoadMark
    {
        get
        {
            if (Kind != CommandKind.CreateKeyspace)
            {
                return Kind == CommandKind.OnBehalf
                    ? ReadOnBehalf(out _).HasLoadMark
                    : (Options & CommandOptions.LargeValues) != 0 && LoadMarks.TryRead(_mutations, out _);
            }

            ReadKeyspaceChange(out _, out _, out var load);
            return load is not null;
        }
    }

    /// <summary>True if it puts or deletes one of the <see cref="InventoryRows"/>.</summary>
    internal bool HasInventory => Kind == CommandKind.OnBehalf
        ? ReadOnBehalf(out _).HasInventory
        : (Options & CommandOptions.LargeValues) != 0 && InventoryRows.AreAmong(_mutations);

    internal bool IsBulkPart => (Options & CommandOptions.BulkPart) != 0;

    internal bool IsBulkCommit => (Options & CommandOptions.BulkCommit) != 0;

    public OperationId OperationId { get; }

    /// <summary>Keyspace of a transaction; the catalog for all other kinds.</summary>
    public KeyspaceId Keyspace { get; }

    public CommandOptions Options { get; }

    public int ConditionCount { get; }

    /// <summary>The conditions of a transaction, one after the other.</summary>
    public ByteReader Conditions => new(_conditions);

    /// <summary>The mutations of a transaction with their count in front: exactly the bytes that go into its change-log record.</summary>
    public ReadOnlySpan<byte> MutationBytes => _mutations;

    /// <summary>True for a transaction with prefix deletes. They come first, so one byte tells.</summary>
    public bool DeletesPrefixes
    {
        get
        {
            var reader = new ByteReader(_mutations);
            return Kind == CommandKind.Transaction
                && reader.ReadCount(Limits.MaxMutations, "the number of mutations") > 0
                && (MutationKind)reader.ReadByte() == MutationKind.DeletePrefix;
        }
    }

    /// <summary>True where a client adds data by it, and false for deletes and what the hub does itself. The command is valid.</summary>
    public bool AddsData
    {
        get
        {
            if (Kind == CommandKind.OnBehalf)
            {
                return ReadOnBehalf(out _).AddsData;
            }

            if (Kind != CommandKind.Transaction)
            {
                return Kind is CommandKind.CreateKeyspace or CommandKind.UpdateKeyspace;
            }

            if (IsBulkCommit)
            {
                return ReadBulkCommit().Puts > 0;
            }

            var reader = new ByteReader(_mutations);
            for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
            {
                if (MutationFormat.Read(ref reader).IsPut)
                {
                    return true;
                }
            }

            return false;
        }
    }

    /// <summary>True for a transaction with a part of a large value, or a reference to one. The command is valid.</summary>
    public static bool HasLargeValues(ReadOnlySpan<byte> command) => (OptionsOf(command) & CommandOptions.LargeValues) != 0;

    /// <summary>The options of a transaction, also of a principal's. Throws <see cref="MalformedDataException"/>.</summary>
    internal static CommandOptions OptionsOf(ReadOnlySpan<byte> command)
    {
        // The second byte is the kind: most commands are looked at no further than this and their options.
        var kind = command.Length > OptionsAt ? (CommandKind)command[1] : default;
        return kind == CommandKind.Transaction ? (CommandOptions)command[OptionsAt]
            : kind == CommandKind.OnBehalf ? OptionsOf(Parse(command).Inner)
            : CommandOptions.None;
    }

    /// <summary>Least length of the longest large value that a transaction is about, as far as it tells. The command is valid.</summary>
    public static long LeastLength(ReadOnlySpan<byte> command)
    {
        var view = Parse(command);
        var reader = new ByteReader(view.Kind == CommandKind.OnBehalf ? view.ReadOnBehalf(out _).MutationBytes : view.MutationBytes);
        long least = 0;
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            least = Math.Max(least, ValueKeys.LeastLengthOf(MutationFormat.Read(ref reader)));
        }

        return least;
    }

    /// <summary>True for what the hub makes itself: it is few bytes, and nothing goes on without it, or it gives room back.</summary>
    public bool IsOfHub => (!IsOfClient && Kind != CommandKind.OnBehalf) || DeletesParts;

    internal bool IsRolloutStep => (Options & CommandOptions.RolloutStep) != 0;

    /// <summary>True for a transaction that sweeps a large value or an upload. It begins with a row that no client can delete.</summary>
    private bool DeletesParts
    {
        get
        {
            var reader = new ByteReader(_mutations);
            return Kind == CommandKind.Transaction
                && reader.ReadCount(Limits.MaxMutations, "the number of mutations") > 0
                && MutationFormat.Read(ref reader) is { Kind: MutationKind.Delete } first
                && (ValueKeys.TryReadHead(first.Key, out _) || BulkKeys.IsPart(first.Key));
        }
    }

    private bool IsOfClient => Kind is CommandKind.Transaction or CommandKind.CreateKeyspace or CommandKind.UpdateKeyspace or CommandKind.DeleteKeyspace;

    /// <summary>Reads the header and finds the parts. Throws <see cref="MalformedDataException"/>.</summary>
    public static CommandView Parse(ReadOnlySpan<byte> command)
    {
        var reader = new ByteReader(command);
        if (reader.ReadByte() is var version and not CommandWriter.FormatVersion)
        {
            throw reader.Malformed($"the command has format version {version}; this build reads {CommandWriter.FormatVersion}");
        }

        var kind = (CommandKind)reader.ReadByte();
        if (kind is < CommandKind.Transaction or > CommandKind.OnBehalf)
        {
            throw reader.Malformed($"command kind {(byte)kind} is unknown to this version");
        }

        var operationId = OperationId.Read(reader.Take(OperationId.SizeBytes));
        if (operationId.IssuedAt.Value < 0)
        {
            throw reader.Malformed("the operation id has a negative time");
        }

        if (kind != CommandKind.Transaction)
        {
            return new(kind, operationId, KeyspaceId.Catalog, CommandOptions.None, 0, default, default, command[reader.Offset..]);
        }

        var keyspace = new KeyspaceId(reader.ReadUInt32());
        var options = (CommandOptions)reader.ReadByte();
        if ((options & ~(CommandOptions.SkipUnchanged | CommandOptions.OverrideGuard | CommandOptions.LargeValues | CommandOptions.RolloutStep
            | CommandOptions.KeepExpiry | CommandOptions.BulkPart | CommandOptions.BulkCommit)) != 0)
        {
            throw reader.Malformed($"transaction options {(byte)options} are unknown to this version");
        }

        var bulkHead = ReadBulkHead(command, ref reader, options);
        var conditionCount = reader.ReadCount(Limits.MaxConditions, "the number of conditions");
        var start = reader.Offset;
        var changes = 0;
        for (var i = 0; i < conditionCount; i++)
        {
            changes += ConditionView.Read(ref reader).Kind is ConditionKind.KeyUnchangedSince or ConditionKind.PrefixUnchangedSince ? 1 : 0;
        }

        if (changes > Limits.MaxChangeConditions)
        {
            throw reader.Malformed($"{changes} conditions ask for changes since a revision, the limit is {Limits.MaxChangeConditions}");
        }

        return new(kind, operationId, keyspace, options, conditionCount, command[start..reader.Offset], command[reader.Offset..], bulkHead)
        {
            Bytes = command,
        };
    }

    private static ReadOnlySpan<byte> ReadBulkHead(ReadOnlySpan<byte> command, scoped ref ByteReader reader, CommandOptions options)
    {
        var start = reader.Offset;
        switch (options & (CommandOptions.BulkPart | CommandOptions.BulkCommit | CommandOptions.KeepExpiry))
        {
            case CommandOptions.None or CommandOptions.KeepExpiry:
                break;
            case CommandOptions.BulkPart:
                BulkPart.Read(ref reader);
                break;
            case CommandOptions.BulkCommit:
                BulkCommit.Read(ref reader);
                break;
            default:
                throw reader.Malformed($"transaction options {(byte)options} exclude each other");
        }

        return command[start..reader.Offset];
    }

    internal BulkPart ReadBulkPart()
    {
        var reader = new ByteReader(_body);
        return BulkPart.Read(ref reader);
    }

    internal BulkCommit ReadBulkCommit()
    {
        var reader = new ByteReader(_body);
        return BulkCommit.Read(ref reader);
    }

    /// <summary>
    /// Walks a command from an untrusted source. Returns what is wrong with it, or null. After null, apply can read all of it
    /// without meeting anything malformed.
    /// </summary>
    public static string? Validate(ReadOnlySpan<byte> command)
    {
        if (command.Length > Limits.MaxTransactionBytes)
        {
            return $"The transaction has {command.Length} bytes; the limit is {Limits.MaxTransactionBytes} (Limits.MaxTransactionBytes).";
        }

        try
        {
            var view = Parse(command);
            switch (view.Kind)
            {
                case CommandKind.Transaction:
                    if (view.Keyspace == KeyspaceId.Catalog)
                    {
                        return "Keyspace 0 is the catalog; change it with the keyspace commands.";
                    }

                    return view.IsRolloutStep ? "The steps of a rollout are made by the hub itself."
                        : view.MutationProblem() ?? (view.IsBulkPart ? BulkPart.ProblemOf(view) : null);
                case CommandKind.CreateKeyspace or CommandKind.UpdateKeyspace:
                    view.ReadKeyspaceChange(out _, out _);
                    return null;
                case CommandKind.DeleteKeyspace:
                    view.ReadKeyspaceName(out _);
                    return null;
                case CommandKind.OnBehalf:
                    view.ReadOnBehalf(out _);
                    return Validate(view.Inner);
                default:
                    return $"Commands of kind {view.Kind} are made by the hub itself.";
            }
        }
        catch (MalformedDataException e)
        {
            return e.Message;
        }
    }

    /// <summary>
    /// What keeps every member from applying a command of a Raft entry, or null. Members of all builds must agree on it as on all that apply does,
    /// so unlike <see cref="Validate"/> it knows no limits and no rules, only what cannot be read at feature level 1.
    /// </summary>
    public static string? ApplyProblem(ReadOnlySpan<byte> command)
    {
        try
        {
            var view = Parse(command);
            switch (view.Kind)
            {
                case CommandKind.Transaction:
                    return view.UnreadableMutation();
                case CommandKind.CreateKeyspace or CommandKind.UpdateKeyspace:
                    view.ReadKeyspaceChange(out _, out _);
                    return null;
                case CommandKind.DeleteKeyspace:
                    view.ReadKeyspaceName(out _);
                    return null;
                case CommandKind.FormCluster:
                    view.ReadFormCluster(out _, out _);
                    return null;
                case CommandKind.RaiseFeatureLevel:
                    view.ReadFeatureLevel();
                    return null;
                case CommandKind.OnBehalf:
                    view.ReadOnBehalf(out _);
                    return ApplyProblem(view.Inner);
                default:
                    view.ReadExpiries(out _);
                    return null;
            }
        }
        catch (MalformedDataException e)
        {
            return e.Message;
        }
    }

    private string? UnreadableMutation()
    {
        var reader = new ByteReader(_mutations);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            if (!mutation.IsPut && mutation.Kind is not (MutationKind.Delete or MutationKind.DeletePrefix))
            {
                return $"Mutations of kind {mutation.Kind} are made by the hub itself.";
            }

            if (mutation.Kind == MutationKind.PutReference && (Options & CommandOptions.LargeValues) == 0)
            {
                return NoLargeValues;
            }
        }

        reader.ExpectEnd();
        return null;
    }

    private string? MutationProblem()
    {
        var reader = new ByteReader(_mutations);
        var count = reader.ReadCount(Limits.MaxMutations, "the number of mutations");
        if (count == 0)
        {
            return "The transaction has no mutation; a transaction changes at least one key.";
        }

        // A claim costs no memory: a mutation has at least kind, length and one byte of key.
        if (count > reader.Remaining / 3)
        {
            return $"{count} mutations do not fit the {reader.Remaining} bytes that are there.";
        }

        var keys = count > 1 && !IsBulkPart ? new HashSet<Key>(count) : null;
        var prefixes = new PrefixRules();
        var isLarge = false;
        long referred = 0;
        for (var i = 0; i < count; i++)
        {
            var mutation = MutationFormat.Read(ref reader);
            if ((Options & CommandOptions.KeepExpiry) != 0 && (count > 1 || !mutation.IsPut || ValueKeys.Include(mutation.Key)))
            {
                return "Only a transaction of one put can keep an expiry.";
            }

            if (mutation.IsOfLargeValue)
            {
                isLarge = true;
                var wrong = LoadMarks.Include(mutation.Key)
                    ? LoadMarks.ProblemOf(mutation, isAlone: count == 1 && ConditionCount == 0 && !IsBulkPart && !IsBulkCommit)
                    : InventoryRows.Include(mutation.Key) ? InventoryRows.ProblemOf(mutation)
                    : LargeValueProblem(mutation, ref referred);
                if (wrong is not null)
                {
                    return wrong;
                }
            }

            if (mutation.Kind == MutationKind.DeletePrefix)
            {
                if (prefixes.Add(mutation.Kind, Key.From(mutation.Key)) is { } problem)
                {
                    return problem;
                }

                continue;
            }

            if (!mutation.IsPut && mutation.Kind != MutationKind.Delete)
            {
                return $"Mutations of kind {mutation.Kind} are made by the hub itself.";
            }

            prefixes.End();

            if (keys is not null && !keys.Add(Key.From(mutation.Key)))
            {
                return "The transaction has two mutations of one key; it may have one per key.";
            }
        }

        reader.ExpectEnd();
        return isLarge == ((Options & CommandOptions.LargeValues) != 0) ? null : NoLargeValues;
    }

    /// <param name="referred">Bytes of the large values that the transaction refers to so far.</param>
    private static string? LargeValueProblem(in MutationView mutation, ref long referred)
    {
        if (ValueKeys.Include(mutation.Key))
        {
            return ValueKeys.ProblemOf(mutation);
        }

        // A watch hands out whole revisions.
        var reference = ValueReference.Read(mutation.Value);
        referred += reference.LengthBytes;
        return reference.Problem() ?? (referred > Limits.MaxLargeValueBytes ? TooManyLargeBytes : null);
    }

    internal static readonly string TooManyLargeBytes = $"The large values of the transaction have more than {Limits.MaxLargeValueBytes} bytes together (Limits.MaxLargeValueBytes).";

    private const string NoLargeValues = "The options of the transaction do not say rightly whether it has large values.";

    /// <summary>Body of a create or update keyspace command.</summary>
    public void ReadKeyspaceChange(out KeyspaceName name, out KeyspaceSettings settings) =>
        ReadKeyspaceChange(out name, out settings, out _);

    /// <summary>The same, and the load that a new keyspace is marked for, or null.</summary>
    internal void ReadKeyspaceChange(out KeyspaceName name, out KeyspaceSettings settings, out LoadKind? load)
    {
        var reader = new ByteReader(_body);
        name = ReadName(ref reader);
        settings = KeyspaceSettingsFormat.Read(ref reader);
        load = Kind == CommandKind.CreateKeyspace && reader.Remaining > 0 ? (LoadKind)reader.ReadByte() : null;
        if (load is { } kind && !Enum.IsDefined(kind))
        {
            throw reader.Malformed("the kind of load is unknown to this version");
        }

        reader.ExpectEnd();
    }

    /// <summary>Body of a delete keyspace command.</summary>
    public void ReadKeyspaceName(out KeyspaceName name)
    {
        var reader = new ByteReader(_body);
        name = ReadName(ref reader);
        reader.ExpectEnd();
    }

    /// <summary>Body of a form cluster command.</summary>
    public void ReadFormCluster(out ClusterUuid cluster, out HistoryId history) => ReadFormCluster(out cluster, out history, out _);

    /// <summary>The same, and whether the hub starts with limited certificates.</summary>
    internal void ReadFormCluster(out ClusterUuid cluster, out HistoryId history, out bool isLimited)
    {
        var reader = new ByteReader(_body);
        cluster = ClusterUuid.Read(reader.Take(ClusterUuid.SizeBytes));
        history = HistoryId.Read(reader.Take(HistoryId.SizeBytes));
        isLimited = reader.Remaining > 0;
        if (isLimited && reader.ReadByte() != (byte)CertificateMode.Limited)
        {
            throw reader.Malformed("the mode of certificates is unknown to this version");
        }

        reader.ExpectEnd();
    }

    /// <summary>Body of a raise feature level command.</summary>
    public int ReadFeatureLevel()
    {
        var reader = new ByteReader(_body);
        var level = reader.ReadCount(int.MaxValue, "the feature level");
        reader.ExpectEnd();
        return level;
    }

    /// <summary>The command that a principal wants, as bytes.</summary>
    private ReadOnlySpan<byte> Inner
    {
        get
        {
            var reader = new ByteReader(_body);
            reader.ReadBytes(MaxPrincipalBytes, "the principal's length");
            return _body[reader.Offset..];
        }
    }

    /// <summary>Body of a command on behalf of a principal: always one that clients make.</summary>
    public CommandView ReadOnBehalf(out ReadOnlySpan<byte> principal)
    {
        var reader = new ByteReader(_body);
        principal = reader.ReadBytes(MaxPrincipalBytes, "the principal's length");
        var command = Parse(Inner);
        return principal.IsEmpty ? throw reader.Malformed("the principal has no name")
            : !command.IsOfClient ? throw reader.Malformed($"a command of kind {command.Kind} is not for principals")
            : command.OperationId != OperationId ? throw reader.Malformed("the command has another operation id than what it is wrapped in")
            : command;
    }

    /// <summary>Body of an expire command.</summary>
    public IReadOnlyList<Expiry> ReadExpiries(out KeyspaceId keyspace)
    {
        var reader = new ByteReader(_body);
        keyspace = new(reader.ReadUInt32());
        var count = reader.ReadCount(Limits.MaxMutations, "the number of expired keys");
        var expiries = new List<Expiry>();
        for (var i = 0; i < count; i++)
        {
            expiries.Add(new(new(reader.ReadPosition()), keyspace, new(reader.ReadPosition()), Key.From(MutationFormat.ReadKey(ref reader))));
        }

        reader.ExpectEnd();
        return expiries;
    }

    private static KeyspaceName ReadName(ref ByteReader reader)
    {
        var text = Encoding.Latin1.GetString(reader.ReadBytes(Names.MaxLength, "the name's length"));
        return KeyspaceName.TryParse(text, out var name) ? name : throw reader.Malformed("the keyspace name breaks the rule for names");
    }
}

/// <summary>One condition as it lies in its source bytes.</summary>
internal readonly ref struct ConditionView
{
    private ConditionView(ConditionKind kind, ReadOnlySpan<byte> key, Revision revision)
    {
        Kind = kind;
        Key = key;
        Revision = revision;
    }

    public ConditionKind Kind { get; }

    public ReadOnlySpan<byte> Key { get; }

    public Revision Revision { get; }

    public static ConditionView Read(ref ByteReader reader)
    {
        var kind = (ConditionKind)reader.ReadByte();
        if (kind is < ConditionKind.Absent or > ConditionKind.PrefixUnchangedSince)
        {
            throw reader.Malformed($"condition kind {(byte)kind} is unknown to this version");
        }

        var key = MutationFormat.ReadKey(ref reader);
        return new(kind, key, new Revision(reader.ReadVarint()));
    }
}
