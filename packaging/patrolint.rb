class Patrolint < Formula
  desc "Analyzer for PostgreSQL clusters under Patroni"
  homepage "@REPOSITORY@"
  url "@REPOSITORY@/releases/download/v@VERSION@/patrolint-@VERSION@.tar.gz"
  sha256 "@SHA256@"
  license any_of: ["MIT", "Apache-2.0"]

  depends_on "protobuf" => :build
  depends_on "rust" => :build

  uses_from_macos "perl" => :build

  def install
    system "cargo", "install", "--features", "full", *std_cargo_args
    system bin/"patrolint", "man", man1
    generate_completions_from_executable(bin/"patrolint", "completions")
  end

  test do
    (testpath/"dynamic.yml").write "ttl: 20\nloop_wait: 10\nretry_timeout: 10\n"
    assert_match "PTL201", shell_output("#{bin}/patrolint check --fail-on never dynamic.yml")
  end
end
