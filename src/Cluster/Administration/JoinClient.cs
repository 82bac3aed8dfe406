using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// Has the hub sign certificates for the key of credentials.
/// Invariant: it believes only a hub member, because the answer has the authorities that the caller will trust.
/// </summary>
/// <param name="members">The HTTP addresses of hub members, as HOST:PORT.</param>
/// <param name="timeout">For each member.</param>
internal sealed class JoinClient(Credentials credentials, IReadOnlyList<string> members, TimeSpan timeout, TimeProvider time)
{
    private const int MaxAnswerBytes = 8 << 20;

    /// <summary>Asks the members in turn. Throws <see cref="QuicksilverException"/>.</summary>
    public async Task<JoinAnswer> AskAsync(JoinRequest request, CancellationToken cancellation)
    {
        if (credentials.Authorities.Count == 0)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.InvalidRequest, "The credentials lack the cluster's authority. Append ca.pem to their file.");
        }

        return await SigningMembers.AskInTurnAsync(members, AskOneAsync, cancellation).ConfigureAwait(false);

        async Task<JoinAnswer> AskOneAsync(string member) =>
            Check(await SendAsync(new($"https://{member}{JoinRequest.Path}"), request, cancellation).ConfigureAwait(false), request);
    }

    private JoinAnswer Check(JoinAnswer? answer, JoinRequest request)
    {
        if (answer is not { Certificates: not null, Authorities: not null })
        {
            throw new IOException("its answer cannot be read");
        }

        string[] keys = [KeyId.Of(credentials.PublicKey), KeyId.Of(request.Key?.PublicKey ?? credentials.PublicKey)];
        foreach (var name in request.Names)
        {
            var files = new RenewedFiles(answer.Certificates.GetValueOrDefault(name, ""), answer.Authorities);
            files.Check(name, keys, request.Hosts, time.GetUtcNow()).Dispose();
        }

        return answer;
    }

    private async Task<JoinAnswer?> SendAsync(Uri address, JoinRequest request, CancellationToken cancellation)
    {
        using var token = new FixedToken(credentials.CreateToken(time.GetUtcNow()), address.Scheme, new(credentials.Authorities, time));
        using var http = new NodeHttp { ProblemOfServer = ProblemOfServer }.Open(address, token);
        (http.Timeout, http.MaxResponseContentBufferSize) = (timeout, MaxAnswerBytes);
        using var content = new StringContent(JsonSerializer.Serialize(request, JoinJson.Default.JoinRequest), Encoding.UTF8, "application/json");
        try
        {
            using var response = await http.PostAsync(address, content, cancellation).ConfigureAwait(false);
            if (response.StatusCode == HttpStatusCode.NotFound)
            {
                throw new IOException("it answers 404. Name the HTTP port of a hub member");
            }

            var body = await response.Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
            var detail = response.IsSuccessStatusCode
                ? $"it answers {(int)response.StatusCode}"
                : SigningMembers.DetailOf(body) ?? throw new HttpRequestException($"it answers {(int)response.StatusCode}");
            return response.StatusCode switch
            {
                HttpStatusCode.OK => JsonSerializer.Deserialize(body, JoinJson.Default.JoinAnswer),
                HttpStatusCode.BadRequest => throw new QuicksilverException(QuicksilverErrorCode.InvalidRequest, detail),
                HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden => throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, detail),
                _ => throw new IOException(detail),
            };
        }
        catch (HttpRequestException e) when (e.GetBaseException() is UntrustedNodeException untrusted)
        {
            throw new IOException(untrusted.Problem == ChainProblems.OtherAuthority
                ? "its certificate is not from an authority in the credentials. Check the address, or append the hub's ca.pem to their file"
                : untrusted.Problem);
        }
        catch (Exception e) when (e is HttpRequestException or JsonException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            var cause = e is OperationCanceledException ? $"no answer within {timeout.TotalSeconds:0.#} s" : e.GetBaseException().Message;
            throw new IOException($"it does not respond as the HTTP port of a node, by default 8080 ({cause})");
        }
    }

    private static string? ProblemOfServer(X509Certificate2 certificate) => PeerName.Of(certificate) switch
    {
        { IsOfHub: true } => null,
        var other => $"it is {(other is null ? "a proxy" : $"a node of region {other.Region}")}, and only the hub signs. Name a hub member",
    };
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(JoinRequest))]
[JsonSerializable(typeof(JoinAnswer))]
internal sealed partial class JoinJson : JsonSerializerContext;
