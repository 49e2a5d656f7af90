# Sessions of ruby-pg that set no timeout. helpers/drivers.py describes the arguments.
#
# usage: ruby untuned.rb [kept|each RECORD FIRST_ID STRING]...
require 'pg'

PAUSE_S = 0.05

def now_us = Process.clock_gettime(Process::CLOCK_BOOTTIME, :microsecond)

def write(mode, path, first, string)
  record = File.open(path, 'a')
  record.sync = true
  session = nil
  (Integer(first)..).each do |id|
    sent_us = now_us
    outcome = 'ok'
    begin
      session ||= PG.connect(string)
      session.exec("INSERT INTO live_rows VALUES (#{id}, #{sent_us}, 'ruby')")
    rescue StandardError => e
      outcome = 'unknown'
      warn "#{id} #{e.inspect}"
    end
    record.write("#{id} #{sent_us} #{now_us} #{outcome} ruby - 0 -\n")
    if mode == 'each' || outcome != 'ok'
      session&.close
      session = nil
    end
    sleep PAUSE_S
  end
end

ARGV.each_slice(4).map { |words| Thread.new { write(*words) } }.each(&:join)
