# The producer, or with `sidekiq -r` the worker. See sentinel.release.test.ts for the variables and the output.
require "sidekiq"

sentinels = ENV["PORTS"].split(",").map { |port| { host: "127.0.0.1", port: port.to_i, password: ENV["TOKEN"] } }
redis = { url: "redis://kvorum", sentinels: sentinels, role: :master, network_timeout: 5 }
redis.merge!(url: "rediss://kvorum", password: ENV["TOKEN"], ssl_params: { ca_file: ENV["CA_FILE"] }) if ENV["TOKEN"]
Sidekiq.configure_server { |config| config.redis = redis }
Sidekiq.configure_client { |config| config.redis = redis }

require_relative "../outage/sidekiq_jobs"
