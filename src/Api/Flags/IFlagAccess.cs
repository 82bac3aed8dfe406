using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>A node that reads flags for callers who may evaluate them without reading them.</summary>
internal interface IFlagAccess
{
    /// <summary>Origins whose pages may evaluate flags, as browsers send them.</summary>
    IReadOnlyList<string> AllowedOrigins { get; }

    /// <summary>For a request that names none.</summary>
    string DefaultKeyspace { get; }

    /// <summary>Authenticates a request and counts it until it ends. Throws <see cref="QuicksilverException"/> as <see cref="IApiClients.OpenAsync"/>.</summary>
    /// <param name="isStream">Streams are counted apart: open pages must not use up the limit of evaluations.</param>
    /// <param name="ticket">For a stream: <see cref="FlagCaller.Ticket"/> instead of credentials.</param>
    ValueTask<FlagCaller> AdmitAsync(HttpContext request, string keyspace, bool isStream, string? ticket);

    /// <summary>Why the flags below some prefixes are not complete yet, or null.</summary>
    /// <param name="prefixes">Empty for the whole keyspace.</param>
    string? FindUnfinishedLoad(string keyspace, IReadOnlyList<string> prefixes);

    /// <summary>Counts a request for one flag.</summary>
    void CountEvaluation(string keyspace, string flag, bool isEnabled);
}

/// <summary>Who evaluates the flags of a keyspace.</summary>
/// <param name="Client">Has all rights. Invariant: nothing that it reads is sent before a later call of <paramref name="FindRightsAsync"/> permits it.</param>
/// <param name="FindRightsAsync">By the newest policies of this node. Throws <see cref="QuicksilverException"/> if the caller may evaluate no flag.</param>
internal sealed record FlagCaller(IQuicksilverClient Client, Func<ValueTask<FlagRights>> FindRightsAsync)
{
    /// <summary>Whether an <c>EventSource</c>, which sends no headers, can open the stream of changes for this caller.</summary>
    public bool HasEvents { get; init; }

    /// <summary>What it needs for that in the URL; null for nothing.</summary>
    public string? Ticket { get; init; }
}

/// <summary>The flags that a caller may evaluate, and those whose definition it may read.</summary>
internal readonly record struct FlagRights(AccessScope Evaluates, AccessScope Reads)
{
    public static readonly FlagRights All = new(AccessScope.All, AccessScope.All);
}
