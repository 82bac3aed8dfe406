using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Routing.Matching;
using Quicksilver.Client;

namespace Quicksilver.Samples.EdgeProxy;

/// <summary>Gives each tenant an endpoint with its name, so that a rollout notices one broken tenant among many healthy ones.</summary>
internal sealed class TenantRouting(ITable<Tenant> tenants) : MatcherPolicy, IEndpointSelectorPolicy
{
    // An endpoint lives as long as its row, and a host that is not in the table never gets one.
    private readonly ConditionalWeakTable<Tenant, Endpoint> _endpoints = [];

    public override int Order => 0;

    public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) => true;

    public Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        var host = Edge.HostOf(httpContext);
        if (tenants.Current.TryGetValue(host, out var tenant))
        {
            if (!_endpoints.TryGetValue(tenant, out var named))
            {
                named = new(candidates[0].Endpoint.RequestDelegate, metadata: null, $"tenant {host}");
                _endpoints.TryAdd(tenant, named);
            }

            candidates.ReplaceEndpoint(0, named, values: null);
        }

        return Task.CompletedTask;
    }
}
