using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Globalization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What a valid token of <see cref="WriteTokens"/> says.</summary>
internal sealed record WriteToken(PeerName Signer, string[] Scopes);

/// <summary>
/// Signs and checks the tokens by which the hub knows whose certificate made a write that a region passes on. A token is good for some
/// keyspaces and a few minutes, which limits what that region can do with it. Safe for concurrent use.
/// </summary>
internal sealed class WriteTokens(PeerTransport transport)
{
    private const string Prefix = "qsc";
    private const int MaxKnown = 10_000;

    /// <summary>A token is used for so long. The same time is allowed for the clock of its signer, in both directions.</summary>
    private static readonly TimeSpan Step = TimeSpan.FromMinutes(5);

    private readonly ConcurrentDictionary<string, (string Token, PeerCertificate By, long At)> _signed = new();
    private readonly ConcurrentDictionary<string, (WriteToken Token, long At)> _checked = new();

    private TimeProvider Time => transport.Time;

    public static bool IsMeant(string token) => token.StartsWith(Prefix + ":", StringComparison.Ordinal);

    /// <summary>The number of the keyspace of a transaction, or the name of the keyspace that a command creates, changes or deletes.</summary>
    public static string ScopeOf(ReadOnlySpan<byte> bytes)
    {
        var command = CommandView.Parse(bytes);
        command = command.Kind == CommandKind.OnBehalf ? command.ReadOnBehalf(out _) : command;
        KeyspaceName name;
        switch (command.Kind)
        {
            case CommandKind.Transaction:
                return string.Create(CultureInfo.InvariantCulture, $"#{command.Keyspace.Value}");
            case CommandKind.DeleteKeyspace:
                command.ReadKeyspaceName(out name);
                return name.Value;
            default:
                command.ReadKeyspaceChange(out name, out _);
                return name.Value;
        }
    }

    /// <summary>A token for these valid commands.</summary>
    public string For(IEnumerable<ReadOnlyMemory<byte>> commands)
    {
        var (scopes, own) = (string.Join(',', commands.Select(command => ScopeOf(command.Span)).Distinct()), transport.Current);
        if (_signed.TryGetValue(scopes, out var known) && known.By == own && Time.GetElapsedTime(known.At) < Step)
        {
            return known.Token;
        }

        var claims = string.Create(CultureInfo.InvariantCulture, $"{Prefix}:{scopes}:{(Time.GetUtcNow() + (2 * Step)).ToUnixTimeSeconds()}");
        var proof = PeerProof.Sign(own, TextOf(claims));
        var token = string.Join(':', proof.Certificates.Prepend(proof.Signature).Select(part => Base64Url.EncodeToString(part.Span)).Prepend(claims));
        Remember(_signed, scopes, (token, own, Time.GetTimestamp()));
        return token;
    }

    /// <summary>Why a token is not valid now, or null.</summary>
    public string? ProblemOf(string token, out WriteToken? valid)
    {
        // Checked again after this period, because the certificate may have been revoked.
        if (_checked.TryGetValue(token, out var known) && Time.GetElapsedTime(known.At) < PeerTransport.LookPeriod)
        {
            valid = known.Token;
            return null;
        }

        valid = null;
        if (token.Split(':') is not [Prefix, var scopes, var end, var signature, .. var certificates]
            || !uint.TryParse(end, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds)
            || !Base64Url.IsValid(signature) || !Array.TrueForAll(certificates, certificate => Base64Url.IsValid(certificate)))
        {
            return "it cannot be read";
        }

        var (now, expires) = (Time.GetUtcNow(), DateTimeOffset.FromUnixTimeSeconds(seconds));
        if (expires <= now || expires > now + (3 * Step))
        {
            return "it has expired, or the clock of its signer is wrong by more than 5 minutes";
        }

        var proof = new PeerProof(Array.ConvertAll(certificates, Decode), Decode(signature));
        if (PeerProof.ProblemOf(proof, TextOf($"{Prefix}:{scopes}:{end}"), transport.Current, now, out var signer) is { } problem)
        {
            return problem;
        }

        valid = new(signer!, scopes.Split(','));
        Remember(_checked, token, (valid, Time.GetTimestamp()));
        return null;
    }

    private static Payload Decode(string text) => new(Base64Url.DecodeFromChars(text));

    private static string TextOf(string claims) => $"quicksilver write\n{claims}";

    private static void Remember<T>(ConcurrentDictionary<string, T> known, string key, T value)
    {
        if (known.Count >= MaxKnown)
        {
            known.Clear();
        }

        known[key] = value;
    }
}
