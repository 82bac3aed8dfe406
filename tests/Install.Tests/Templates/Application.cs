using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Templates;

/// <summary>A row of the matrix: a template of <c>dotnet new</c>, and the least that gives it settings and some operations.</summary>
/// <param name="Name">The files of the folder with this name in Programs/Templates are added to the template.</param>
/// <param name="Template">The arguments of <c>dotnet new</c>.</param>
internal sealed record Application(string Name, string Template)
{
    private const string MinimalEndpoints = """
        foreach (var name in new[] { "Browse", "Pay", "Ship", "Book" })
        {
            app.MapGet($"/{name}", async (Shop shop) => await shop.ServeAsync(name) ? Results.Ok() : Results.StatusCode(403));
        }
        """;

    /// <summary>What the proxies forward to. The first segment of a path is the fault.</summary>
    public static Application Origin { get; } = new("origin", "web")
    {
        Settings = "",
        Endpoints = """
            app.Map("/{fault}/{**rest}", (string fault) => fault switch
            {
                "hangs" => new TaskCompletionSource<IResult>().Task,
                _ => Task.FromResult(Results.StatusCode(fault switch { "throws" => 500, "refuses" => 403, _ => 200 })),
            });
            """,
    };

    public static Application[] All { get; } =
    [
        new("mvc", "mvc") { Caller = Callers.Get("/Shop/") },
        new("webapp", "webapp") { Caller = Callers.Get("/Shop?handler=") },
        new("webapi", "webapi") { Caller = Callers.Get("/"), Endpoints = MinimalEndpoints },
        new("webapiaot", "webapiaot") { Caller = Callers.Get("/"), Endpoints = MinimalEndpoints },
        new("blazor", "blazor --interactivity Server")
        {
            Caller = Callers.ClickAsync,
            WhyNoRefusal = "an event has no status: a handler that shows a refusal has succeeded, and one that throws is the first fault",
        },
        new("serilog", "blazor --interactivity Server")
        {
            Caller = Callers.ClickAsync,
            Items = ReferenceTo("Serilog.AspNetCore"),
            Services = "builder.AddLog();",
            OnlyThrows = true,
        },
        new("grpc", "grpc")
        {
            Caller = Callers.CallGrpcAsync,
            Items = $"""
                <Protobuf Include="Protos/shop.proto" GrpcServices="Server" />
                <PackageReference Update="Grpc.AspNetCore" Version="[{Pin.All["Grpc.AspNetCore.Server"].Newest}]" />
                """,
            Endpoints = "app.MapGrpcService<StoreService>();",
        },
        new("worker", "worker") { Services = """builder.Services.AddHealthChecks().AddCheck<ShopCheck>("shop", tags: ["rollout"]);""" },
        new("signalr", "web")
        {
            Caller = Callers.CallHubAsync, Services = "builder.Services.AddSignalR();", Endpoints = """app.MapHub<ShopHub>("/shop");""",
        },
        new("stream", "web")
        {
            Caller = Callers.ReadStreamAsync, Services = "builder.Services.AddSignalR();", Endpoints = """app.MapHub<ShopHub>("/shop");""",
            OnlyThrows = true,
        },
        new("yarp", "web")
        {
            Caller = Callers.GetFromHostAsync,
            Items = ReferenceTo("Yarp.ReverseProxy"),
            Services = """builder.Services.AddReverseProxy().LoadFromConfig(builder.Configuration.GetSection("Proxy"));""",
            Endpoints = "app.MapReverseProxy();",
            Replacement = ("""app.MapGet("/", () => "Hello World!");""", ""),
            Row = (operation, fault, origin) => ($"Proxy/Clusters/{operation}/Destinations/one/Address", $"{origin}/{fault}"),
            FixedRows = route =>
                [($"Proxy/Routes/{route}/ClusterId", route), ($"Proxy/Routes/{route}/Match/Hosts/0", Callers.HostOf(route))],
        },
        new("edge", "web")
        {
            Caller = Callers.GetFromHostAsync,
            Sample = "EdgeProxy",
            Package = "Client",
            Items = ReferenceTo("Yarp.ReverseProxy"),
            Settings = "",
            Replacement = ("\"edge-tenants\"", """builder.Configuration["Keyspace"]!"""),
            Row = (operation, fault, origin) => (Callers.HostOf(operation), $$"""{"origin":"{{origin}}/{{fault}}"}"""),
        },
        new("orleans", "web")
        {
            Caller = Callers.Get("/"),
            Items = ReferenceTo("Microsoft.Orleans.Server"),
            Services = """
                var port = builder.Configuration.GetValue<int>("SiloPort");
                builder.UseOrleans(silo => silo.UseLocalhostClustering(port, port + 1));
                """,
            Endpoints = """app.MapGet("/{operation}", ShopGrain.CallAsync);""",
            WhyNoRefusal = "a grain can refuse only with an exception, which is the first fault",
        },
    ];

    /// <summary>Null for an application without callers, whose health check has the faults.</summary>
    public Caller? Caller { get; private init; }

    /// <summary>Null if the application can refuse its callers.</summary>
    public string? WhyNoRefusal { get; private init; }

    /// <summary>The key and value that give an operation a fault. Any other word than that of a fault is harmless.</summary>
    public RowOf Row { get; private init; } = (operation, fault, _) => (operation, fault);

    public Func<string, (string Key, string Value)[]> FixedRows { get; private init; } = _ => [];

    public IEnumerable<Fault> Faults => OnlyThrows ? [Fault.Throws] : Fault.All.Where(fault => fault != Fault.Refuses || WhyNoRefusal is null);

    /// <summary>True if its framework hides the exception. Another row has the other faults of that framework.</summary>
    private bool OnlyThrows { get; init; }

    private string Package { get; init; } = "Configuration";

    private string Items { get; init; } = "";

    private string Settings { get; init; } = """builder.AddQuicksilverConfiguration(builder.Configuration["Keyspace"]!);""";

    private string Services { get; init; } = "";

    private string Endpoints { get; init; } = "";

    /// <summary>The sample whose sources replace those of the template.</summary>
    private string? Sample { get; init; }

    private (string Old, string New)? Replacement { get; init; }

    /// <summary>Creates the project with the SDK of this machine, and publishes it as "out/Site".</summary>
    public async Task<OutsideProject> PublishAsync(Installation installation)
    {
        var project = await OutsideProject.CreateAsync(installation, [.. Template.Split(' '), "--name", "Site"]);
        var added = Repository.PathOf("tests", "Install.Tests", "Programs", "Templates");
        File.Copy(Path.Combine(added, "Shop.cs"), project.Sub("Shop.cs"));
        var own = Sample is null ? Path.Combine(added, Name) : Repository.PathOf("samples", Sample);
        var pattern = Sample is null ? "*" : "*.cs";
        foreach (var file in Directory.Exists(own) ? Directory.GetFiles(own, pattern, SearchOption.AllDirectories) : [])
        {
            File.Copy(file, project.Sub(Path.GetRelativePath(own, file)), overwrite: true);
        }

        var package = $"""<PackageReference Include="Quicksilver.Orleans.{Package}" Version="[{Release.Version}]" />""";
        Replace(project.Sub("Site.csproj"), "</Project>", $"<ItemGroup>{package}{Items}</ItemGroup></Project>");
        var (program, build) = (project.Sub("Program.cs"), Template == "worker" ? "var host = " : "var app = ");
        Replace(program, build, $"{Settings}\nbuilder.Services.AddSingleton<Shop>();\n{Services}\n{build}");
        if (Endpoints.Length > 0)
        {
            Replace(program, "app.Run();", $"{Endpoints}\napp.Run();");
        }

        if (Replacement is var (old, replacement))
        {
            Replace(program, old, replacement);
        }

        await project.PublishAsync("-p:RunAnalyzers=false");
        return project;
    }

    private static string ReferenceTo(string package) =>
        $"""<PackageReference Include="{package}" Version="[{Pin.All[package].Newest}]" />""";

    private static void Replace(string file, string old, string replacement)
    {
        var text = File.ReadAllText(file);
        Assert.Contains(old, text, StringComparison.Ordinal);
        File.WriteAllText(file, text.Replace(old, replacement, StringComparison.Ordinal));
    }

    internal delegate (string Key, string Value) RowOf(string operation, string fault, string origin);
}
