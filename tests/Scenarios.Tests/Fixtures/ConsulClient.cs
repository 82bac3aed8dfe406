using System.Globalization;
using System.Net;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>A response of a Consul port; <paramref name="Index"/> is 0 if it has none.</summary>
internal sealed record ConsulAnswer(HttpStatusCode Status, string Body, ulong Index, bool IsFiltered = false);

/// <summary>Asks a Consul port on this machine.</summary>
internal sealed class ConsulClient(HttpClient http, string address) : IDisposable
{
    public ConsulClient(int port)
        : this(new() { Timeout = Eventually.Deadline }, $"http://127.0.0.1:{port}")
    {
    }

    /// <param name="target">What follows <c>/v1/kv/</c>.</param>
    public Task<ConsulAnswer> GetAsync(string target, params (string Name, string Value)[] headers) => SendAsync(HttpMethod.Get, $"/v1/kv/{target}", null, headers);

    public async Task<ConsulAnswer> SendAsync(HttpMethod method, string target, byte[]? body = null, params (string Name, string Value)[] headers)
    {
        var stop = TestContext.Current.CancellationToken;
        using var request = new HttpRequestMessage(method, address + target) { Content = body is null ? null : new ByteArrayContent(body) };
        Array.ForEach(headers, header => request.Headers.Add(header.Name, header.Value));
        using var response = await http.SendAsync(request, stop);
        var index = response.Headers.TryGetValues("X-Consul-Index", out var values) ? ulong.Parse(values.Single(), CultureInfo.InvariantCulture) : 0;
        var isFiltered = response.Headers.Contains("X-Consul-Results-Filtered-By-ACLs");
        return new(response.StatusCode, await response.Content.ReadAsStringAsync(stop), index, isFiltered);
    }

    /// <summary>Repeats a blocking query as Consul's clients do: they ignore errors, and a response with the index that they sent.</summary>
    public Task FollowAsync(string target, ulong index, Func<ConsulAnswer, bool> isWanted) => Eventually.TrueAsync(
        async () =>
        {
            var answer = await GetAsync($"{target}&index={index}");
            if (answer.Index == 0 || answer.Index == index)
            {
                return false;
            }

            index = answer.Index;
            return isWanted(answer);
        },
        $"a change of {target}", TestContext.Current.CancellationToken);

    public void Dispose() => http.Dispose();
}
