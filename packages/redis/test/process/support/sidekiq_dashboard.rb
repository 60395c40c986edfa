# Prints the start page of Sidekiq's web interface for the server at REDIS_URL.
require 'rack'
require 'sidekiq'
require 'sidekiq/web'

puts Rack::MockRequest.new(Sidekiq::Web).get('/', 'rack.session' => {}).body
