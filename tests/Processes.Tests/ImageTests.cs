using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: the Dockerfile and <c>infra/image/build.sh</c> make working images, also for another processor.
/// Method: Podman and buildah build them, the Dockerfile on <see cref="BaseImageStandIns"/>.
/// </summary>
[Collection(Alone.Name)]
public sealed class ImageTests
{
    private const ushort ElfX64 = 0x3E;
    private const ushort ElfArm64 = 0xB7;

    public ImageTests() => Assert.SkipWhen(Containers.Missing is not null, $"No image was built: this needs {Containers.Missing}.");

    [Fact(Explicit = true)]
    public async Task The_image_of_the_Dockerfile_works()
    {
        await Containers.BuildAsync();

        Assert.Equal($"{Containers.Image} works.", await ScriptAsync("check.sh", "podman", Containers.Image));
    }

    [Fact(Explicit = true)]
    public async Task The_image_that_is_built_without_pulls_works()
    {
        const string Image = "localhost/quicksilver:without-pulls";
        await ScriptAsync("build.sh", Image);

        Assert.Equal($"{Image} works.", await ScriptAsync("check.sh", "podman", Image));
    }

    [Fact(Explicit = true)]
    public async Task The_SDK_of_this_machine_builds_the_Dockerfile_for_the_other_processor()
    {
        const string Image = "localhost/quicksilver:other-processor";
        var (processor, machine) = RuntimeInformation.OSArchitecture == Architecture.Arm64 ? ("amd64", ElfX64) : ("arm64", ElfArm64);

        // With --platform, Podman would look for the SDK in a registry, because the local one is for another processor.
        await Containers.BuildDockerfileAsync(Image, await BaseImageStandIns.BuildRuntimeAsync(processor));

        Assert.Equal(processor, await Containers.PodmanAsync("image", "inspect", "--format={{.Architecture}}", Image));
        var root = await Containers.PodmanAsync("image", "mount", Image);
        try
        {
            string[] native = ["node/Quicksilver.Orleans.Silo", "node/librocksdb.so", "qs/qs", "qs/quicksilver-operator"];
            Assert.All(native, file => Assert.Equal(machine, ElfMachineOf(Path.Combine(root, file))));
        }
        finally
        {
            await Containers.PodmanAsync("image", "unmount", Image);
        }
    }

    private static ushort ElfMachineOf(string path) => BinaryPrimitives.ReadUInt16LittleEndian(File.ReadAllBytes(path).AsSpan(18));

    private static Task<string> ScriptAsync(string name, params string[] args) =>
        Containers.RunAsync("bash", [Repository.PathOf("infra", "image", name), .. args], Containers.BuildLimit);
}
