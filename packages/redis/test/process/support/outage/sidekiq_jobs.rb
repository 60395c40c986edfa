# The producer, or with `sidekiq -r` the worker. Needs REDIS_URL. See outages.release.test.ts for the output.
require "sidekiq"

$stdout.sync = true
Redis.silence_deprecations = true if defined?(Redis)

class Job
  include Sidekiq::Worker

  def perform(number)
    print "ran #{number}\n"
  end
end

unless Sidekiq.server?
  1.step do |number|
    begin
      Job.perform_async(number)
      puts "added #{number}"
    rescue => error
      puts "failed #{number} #{error}"
    end
    sleep 0.1
  end
end
